"""Tiny random transformers models of the families with recurrent layers, experts or other additions to Llama's decoder."""

import copy

import torch
from transformers import AutoConfig, AutoModelForCausalLM

SIZES = dict(
    vocab_size=256,
    hidden_size=64,
    intermediate_size=96,
    num_hidden_layers=2,
    num_attention_heads=4,
    num_key_value_heads=2,
    max_position_embeddings=1024,
    pad_token_id=None,
    bos_token_id=None,
    eos_token_id=None,
)
MULTIPLIERS = dict(embedding_multiplier=3.0, residual_multiplier=0.4, attention_multiplier=0.125, logits_scaling=0.5)
YARN = dict(
    rope_type="yarn",
    rope_theta=1e6,
    factor=64.0,
    original_max_position_embeddings=16,
    mscale=1.0,
    mscale_all_dim=1.0,
    llama_4_scaling_beta=0.3,
)
QWEN3_5 = dict(
    num_hidden_layers=3,
    layer_types=["linear_attention", "full_attention", "linear_attention"],
    head_dim=32,
    linear_num_key_heads=2,
    linear_num_value_heads=6,
    linear_key_head_dim=32,
    linear_value_head_dim=32,
    rope_parameters=dict(rope_type="default", rope_theta=1e4, partial_rotary_factor=0.25, mrope_section=[2, 1, 1]),
)
GEMMA4 = dict(
    num_hidden_layers=4,
    layer_types=["sliding_attention", "full_attention"] * 2,
    head_dim=16,
    global_head_dim=32,
    sliding_window=12,
    final_logit_softcapping=5.0,
)
LATENT = dict(
    num_hidden_layers=3,
    num_key_value_heads=4,
    kv_lora_rank=32,
    q_lora_rank=64,
    qk_rope_head_dim=16,
    qk_nope_head_dim=32,
    v_head_dim=32,
    n_routed_experts=16,
    num_experts_per_tok=3,
    moe_intermediate_size=32,
)
DEEPSEEK_YARN = dict(rope_type="yarn", rope_theta=1e4, factor=40.0, original_max_position_embeddings=32)
# The published scaling, whose blend begins and ends between two pairs.
GPT_OSS_YARN = dict(rope_type="yarn", rope_theta=150000.0, factor=32.0, original_max_position_embeddings=4096, truncate=False)
MODELS = {
    "deepseek_v2": (
        "deepseek_v2",
        dict(
            LATENT,
            q_lora_rank=None,
            first_k_dense_replace=1,
            rope_parameters=dict(DEEPSEEK_YARN, mscale=0.707, mscale_all_dim=0.707),
        ),
    ),
    "deepseek_v3": (
        "deepseek_v3",
        dict(
            LATENT,
            first_k_dense_replace=1,
            n_group=4,
            topk_group=2,
            rope_parameters=dict(DEEPSEEK_YARN, mscale=1.0, mscale_all_dim=1.0),
        ),
    ),
    "glm4_moe_lite": ("glm4_moe_lite", dict(LATENT, v_head_dim=48)),
    "glm4_moe": (
        "glm4_moe",
        dict(
            head_dim=32,
            attention_bias=True,
            use_qk_norm=True,
            n_routed_experts=8,
            num_experts_per_tok=3,
            moe_intermediate_size=32,
        ),
    ),
    "granite": ("granite", MULTIPLIERS),
    "granite4": (
        "granitemoehybrid",
        dict(
            MULTIPLIERS,
            layer_types=["attention"] * 2,
            num_local_experts=0,
            num_experts_per_tok=0,
            shared_intermediate_size=128,
            position_embedding_type="rope",
            tie_word_embeddings=True,
        ),
    ),
    "ministral3": ("ministral3", dict(head_dim=32, rope_parameters=YARN)),
    "lfm2": ("lfm2", dict(num_hidden_layers=3, full_attn_idxs=[1], block_multiple_of=32, intermediate_size=130)),
    "qwen3_5": ("qwen3_5_text", QWEN3_5),
    "gemma4": (
        "gemma4_text",
        dict(GEMMA4, hidden_size_per_layer_input=32, num_kv_shared_layers=2, use_double_wide_mlp=True),
    ),
    "gemma4_large": (
        "gemma4_text",
        dict(GEMMA4, hidden_size_per_layer_input=0, attention_k_eq_v=True, num_global_key_value_heads=1),
    ),
    "mixtral": ("mixtral", dict(num_local_experts=4, num_experts_per_tok=2)),
    "qwen3_moe": ("qwen3_moe", dict(num_experts=8, num_experts_per_tok=3, moe_intermediate_size=32, norm_topk_prob=True)),
    "olmoe": ("olmoe", dict(num_experts=8, num_experts_per_tok=2, intermediate_size=32, num_key_value_heads=4)),
    "granite_moe": ("granitemoe", dict(MULTIPLIERS, num_local_experts=6, num_experts_per_tok=2, tie_word_embeddings=True)),
    "qwen3_5_moe": (
        "qwen3_5_moe_text",
        dict(QWEN3_5, num_experts=8, num_experts_per_tok=3, moe_intermediate_size=32, shared_expert_intermediate_size=96),
    ),
    "qwen3_next": (
        "qwen3_next",
        dict(
            QWEN3_5,
            rope_parameters=dict(rope_type="default", rope_theta=1e4, partial_rotary_factor=0.25),
            num_experts=8,
            num_experts_per_tok=3,
            moe_intermediate_size=32,
            shared_expert_intermediate_size=64,
        ),
    ),
    "lfm2_moe": (
        "lfm2_moe",
        dict(
            num_hidden_layers=3,
            layer_types=["conv", "full_attention", "conv"],
            num_dense_layers=1,
            num_experts=8,
            num_experts_per_tok=3,
            moe_intermediate_size=32,
        ),
    ),
    "gpt_oss": (
        "gpt_oss",
        dict(
            head_dim=32,
            sliding_window=12,
            num_local_experts=6,
            num_experts_per_tok=2,
            max_position_embeddings=131072,
            rope_parameters=GPT_OSS_YARN,
        ),
    ),
    "gemma4_moe": (
        "gemma4_text",
        dict(
            GEMMA4, hidden_size_per_layer_input=0, enable_moe_block=True, num_experts=8, top_k_experts=3, moe_intermediate_size=32
        ),
    ),
}


def text_options(name, **overrides):
    model_type, own = MODELS[name]
    options = copy.deepcopy(SIZES | own | overrides)
    if model_type == "gemma4_text":
        options["vocab_size_per_layer_input"] = options["vocab_size"]
    return model_type, options


def randomize(model):
    """Makes every weight matter: no norm is one, and the delta nets remember for a few to many tokens."""
    offset = 0 if model.config.model_type.startswith(("qwen3_5", "qwen3_next")) else 1
    with torch.no_grad():
        for name, tensor in model.state_dict().items():
            noise = torch.randn(tensor.shape)
            if name.endswith("A_log"):
                tensor.copy_(1.5 * noise - 2)
            elif name.endswith("layer_scalar"):
                tensor.copy_(0.8 + 0.1 * noise)
            elif name.endswith(("q_norm.weight", "k_norm.weight")) and "gemma4" in model.config.model_type:
                tensor.copy_(0.5 + 0.1 * noise)  # nothing else scales its attention scores
            elif name.endswith("sinks"):
                tensor.copy_(2 + noise)
            elif name.endswith("gate_up_proj_bias"):
                tensor.copy_(4 * noise)  # some values reach the limits of gpt-oss's gate
            elif name.endswith("experts.down_proj") and model.config.model_type == "gpt_oss":
                tensor.copy_(0.01 * noise)
            elif tensor.dim() == 1:
                tensor.copy_((1 if "linear_attn.norm" in name else offset) + 0.3 * noise)
            else:  # small embeddings, or a tied head sees nothing but the last token
                is_embedding = "embed" in name or ("lm_head" in name and model.config.tie_word_embeddings)
                tensor.copy_(noise * (0.2 if is_embedding else 1.0) * tensor.shape[-1] ** -0.5)
    return model.eval()


def make_model(name, **overrides):
    torch.manual_seed(sum(name.encode()))
    model_type, options = text_options(name, **overrides)
    return randomize(AutoModelForCausalLM.from_config(AutoConfig.for_model(model_type, **options), dtype=torch.float32))
