"""llama.cpp as an oracle: a GGUF file with its weights in F32, where it does not round activations, and its answers to chats."""
import json
import urllib.request

import gguf
import xllamacpp


def write_f32_copy(source, target, more={}):
    """The same model, every tensor dequantised. more: {key: (value, type)} that replace the file's."""
    reader = gguf.GGUFReader(source)
    writer = gguf.GGUFWriter(target, reader.fields["general.architecture"].contents())
    for name, field in reader.fields.items():
        if name.startswith("GGUF.") or name in ("general.architecture", "general.file_type", *more) or len(field.data) == 0:
            continue
        kind = field.types[0]
        writer.add_key_value(name, field.contents(), kind, field.types[-1] if kind == gguf.GGUFValueType.ARRAY else None)
    for name, (value, kind) in more.items():
        writer.add_key_value(name, value, kind, gguf.GGUFValueType.get_type(value[0]) if kind == gguf.GGUFValueType.ARRAY else None)
    writer.add_file_type(gguf.LlamaFileType.ALL_F32)
    for tensor in reader.tensors:
        writer.add_tensor(tensor.name, gguf.quants.dequantize(tensor.data, tensor.tensor_type))
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()


def start(path, threads=2, parallel=1, context=8192, adapter=None, exact=True, mmproj=None):
    """exact: keys and values as they are, not rounded to F16."""
    params = xllamacpp.CommonParams()
    params.model.path = str(path)
    params.cpuparams.n_threads = params.cpuparams_batch.n_threads = threads
    params.n_ctx = context
    params.n_parallel = parallel
    params.warmup = False
    params.verbosity = -1
    if exact:
        params.cache_type_k = params.cache_type_v = xllamacpp.ggml_type.GGML_TYPE_F32
        params.flash_attn_type = xllamacpp.llama_flash_attn_type.LLAMA_FLASH_ATTN_TYPE_DISABLED
    if adapter is not None:
        params.lora_adapters = [xllamacpp.CommonAdapterLoraInfo(str(adapter))]
    if mmproj is not None:
        params.mmproj.path = str(mmproj)
    return xllamacpp.Server(params)


def answer(server, messages, tokens):
    """Greedy. Returns the text and the server's timings."""
    reply = server.handle_chat_completions({"messages": messages, "max_tokens": tokens, "temperature": 0, "cache_prompt": False})
    reply = json.loads(reply) if isinstance(reply, str) else reply
    return reply["choices"][0]["message"]["content"], reply.get("timings", {})


def complete(server, prompt, count):
    body = json.dumps({"prompt": prompt, "n_predict": count, "temperature": 0, "return_tokens": True, "cache_prompt": False}).encode()
    request = urllib.request.Request(server.listening_address + "/completion", body, {"Content-Type": "application/json"})
    with urllib.request.urlopen(request) as reply:
        return json.load(reply)


def next_token(server, tokens):
    """The most likely one."""
    return complete(server, tokens, 1)["tokens"][0]


def continuation(server, text, tokens):
    """Greedy."""
    return complete(server, text, tokens)["content"]
