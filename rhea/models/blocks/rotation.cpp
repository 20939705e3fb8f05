// RoPE for the attention blocks.
#include "rhea/models/blocks/block.h"
#include "rhea/models/blocks/handover.h"
#include "rhea/models/pictures/picture_inputs.h"

#include <ATen/ops/arange.h>

namespace rhea {

at::Tensor rotate_heads(const at::Tensor& heads, const RopeTables& tables, ops::RopeLayout layout,
                        const Model::Context& context) {
  const PassPictures* pictures = context.handover ? context.handover->pictures() : nullptr;
  if (pictures != nullptr && pictures->changes_positions()) {
    const at::Tensor rows = at::arange(context.batch * context.seq, heads.options().dtype(at::kInt)).view({context.batch, -1});
    return ops::rotary_embedding_at(heads, pictures->gather_rope(tables.cos), pictures->gather_rope(tables.sin), rows, layout);
  }
  at::Tensor* gathered = context.handover ? context.handover->gathered_rope(&tables) : nullptr;
  if (context.positions.defined()) {
    return ops::rotary_embedding_at(heads, tables.cos, tables.sin, context.positions, layout, gathered);
  }
  return ops::rotary_embedding(heads, tables.cos, tables.sin, context.document_starts, context.first_position(), layout,
                               gathered);
}

}  // namespace rhea
