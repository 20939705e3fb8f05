#include "rhea/finetune/pictures/picture_plan.h"

#include "rhea/config/rules/rules.h"
#include "rhea/config/run_config.h"
#include "rhea/config/spec/earlier_runs.h"
#include "rhea/core/failure.h"
#include "rhea/core/log_filter.h"
#include "rhea/core/process/outcome.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/text.h"
#include "rhea/data/pictures/picture_datasets.h"
#include "rhea/data/pictures/picture_store.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/data/table/table_records.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/scores/task_progress.h"
#include "rhea/finetune/base_model.h"
#include "rhea/finetune/plan/parent_model.h"
#include "rhea/hub/hub.h"
#include "rhea/pretrained/described_model.h"
#include "rhea/pretrained/gguf/gguf_model.h"
#include "rhea/pretrained/pictures/model_encoder.h"
#include "rhea/train/build_dataset.h"
#include "rhea/train/builders/dataset.h"
#include "rhea/vision/unseen_pictures.h"

#include <set>

namespace rhea {
namespace {

// Of a model on the hub, it needs only the config.
bool base_sees_pictures(const FinetuneConfig& config) {
  const std::string& name = config.model.path;
  if (looks_like_hub_name(name)) {
    const std::filesystem::path file = find_or_download_model_config(name, open_gguf) / "config.json";
    if (std::filesystem::exists(file)) {
      return has_image_encoder(file);
    }
  }
  return open_image_encoder(open_pretrained(name, *saved_runs_of(config.job))) != nullptr;
}

std::string_view recipe_in_rules(const FinetuneConfig& config) {
  if (config.unsharded_models().generates) {
    return "rhea grpo";
  }
  if (!config.teacher().empty()) {
    return "rhea distill";
  }
  return config.learns_preferences() ? "rhea dpo" : "";
}

void collect_pictures(const Corpora& corpora, const FinetuneConfig& config, std::set<TiledPicture>& pictures) {
  for (const auto& corpus : corpora) {
    for (std::int64_t document = 0; document < corpus->num_documents(); ++document) {
      for (const auto& [tiled, positions] : pictures_of_document(*corpus, document)) {
        if (positions.back() >= config.training.seq_len) {
          fail_usage(
              "{}: the example with {} has {} tokens, and training.seq_len={} would cut its picture. Raise that, or lower "
              "model.image_tokens",
              corpus->name(), with_picture_names(tiled.picture.tag()), corpus->length(document), config.training.seq_len);
        }
        pictures.insert(tiled);
      }
    }
  }
}

// Returns the picture of the median size.
Picture typical_picture(const DatasetConfig& dataset) {
  constexpr std::size_t kEnough = 1000;
  std::vector<Picture> pictures;
  const auto add = [&pictures](const JsonView& record) {
    std::ranges::copy(pictures_in(record.to_json()), std::back_inserter(pictures));
    return pictures.size() < kEnough;
  };
  table_records(dataset)->visit(add);
  std::ranges::sort(pictures, {}, [](const Picture& picture) { return picture.width * picture.height; });
  return pictures.empty() ? Picture() : pictures[pictures.size() / 2];
}

// Returns the tokens at which the picture keeps a third of each side, up to the published resolution. 0: the default suffices.
std::int64_t tokens_for(const Picture& picture, const ImageProcessor& published) {
  constexpr int kMostShrinkage = 3;
  const auto cells_of = [size = kMostShrinkage * published.cell_pixels](int pixels) {
    return std::int64_t{(pixels + size - 1) / size};
  };
  if (published.kind == ImageProcessor::Kind::kTiles) {
    const std::int64_t edge = std::min<std::int64_t>(cells_of(std::max(picture.width, picture.height)), published.tiles_per_edge);
    return edge > 1 ? ((edge * edge) + 1) * published.cell_tokens : 0;
  }
  const auto most = static_cast<std::int64_t>(published.most_pixels) / published.cell_pixels / published.cell_pixels;
  const std::int64_t tokens = std::min(cells_of(picture.width) * cells_of(picture.height), most);
  return tokens > kUsualPatchTokens ? tokens : 0;
}

// Takes every `step`-th picture from `first` on.
std::set<TiledPicture> share_of_pictures(const std::set<TiledPicture>& pictures, int first, int step) {
  std::set<TiledPicture> share;
  std::int64_t index = 0;
  std::ranges::copy_if(pictures, std::inserter(share, share.end()),
                       [&](const TiledPicture& /*picture*/) { return index++ % step == first; });
  return share;
}

}  // namespace

bool choose_picture_reader(FinetuneConfig& config) {
  DatasetConfig& dataset = config.dataset;
  if (config.model.path.empty() || !dataset.read_pictures) {
    return false;
  }
  bool sees_pictures = false;
  failure_of([&] {  // loading the model and the data reports it
    const LogFilter said_by_the_plan(LogFilter::Drops::kAll);
    sees_pictures = base_sees_pictures(config);
    if (sees_pictures && refers_to_pictures(dataset)) {
      set_has_pictures(dataset, true);
    }
  });
  if (reads_pictures(dataset)) {
    check_rules(RunFeatures(config), recipe_in_rules(config));
    require_readable_pictures(dataset);
  }
  return sees_pictures;
}

void check_unseen_pictures(const DatasetConfig& dataset, bool model_sees_pictures) {
  if (dataset.streaming) {
    return;
  }
  const UnseenFinding unseen = find_unseen_picture(dataset, model_sees_pictures);
  unseen.report(/*may_stop=*/true, "To train on the text alone, add dataset.read_pictures=false");
  if (model_sees_pictures && !reads_pictures(dataset)) {
    reject_captions_beside_pictures(dataset);
    reject_folder_of_pictures(dataset);
  }
}

void choose_image_tokens(FinetuneConfig& config, const KeyTable& keys) {
  if (!reads_pictures(config.dataset) || keys.is_given("model.image_tokens")) {
    return;
  }
  if (const auto initial = find_loaded_run(config).spec; initial != nullptr && initial->data.has_pictures) {
    config.model.image_tokens = parse_number<std::int64_t>(initial->setting("model.image_tokens")).value_or(0);
    return;
  }
  failure_of([&] {  // the plan reports what is wrong with the data or the model
    const Pretrained header = open_model_header(config.model.path, /*needs_tokenizer=*/true, *saved_runs_of(config.job));
    const auto published = read_image_processor(header.tokenizer);
    if (published == nullptr || published->trained_tokens > 0) {
      return;
    }
    const Picture picture = typical_picture(config.dataset);
    config.model.image_tokens = tokens_for(picture, *published);
    if (config.model.image_tokens > 0) {
      log_info("model.image_tokens = {}, because the pictures are large ({} x {} pixels). Fewer are faster",
               config.model.image_tokens, picture.width, picture.height);
    }
  });
}

void apply_image_tokens(const FinetuneConfig& config, Pretrained& base) {
  if (!reads_pictures(config.dataset) || base.tokenizer.empty()) {
    return;
  }
  const auto processor = read_image_processor(base.tokenizer);
  const std::int64_t trained = processor != nullptr ? processor->trained_tokens : 0;
  if (trained > 0 && config.model.image_tokens > 0 && config.model.image_tokens != trained) {
    fail_usage(
        "{} was fine-tuned with model.image_tokens={}, and would be compared at a resolution that it never saw. Leave that key "
        "out, or start from its base",
        base.name, trained);
  }
  set_image_tokens(base, config.model.image_tokens, config.dataset.cache_folder);
}

void check_picture_settings(const FinetuneConfig& config) {
  const DatasetConfig& dataset = config.dataset;
  if (!reads_pictures(dataset)) {
    if (config.model.image_tokens > 0) {
      fail_usage("model.image_tokens would have no effect: it needs data with pictures, and a model that sees them");
    }
    return;
  }
  if (resolve_format(dataset).format != "chat") {
    fail_usage(
        "{} has pictures, which only chats and tables show to the model. Name the columns, as in dataset.inputs=file_name "
        "dataset.outputs=text. To train without the pictures, add dataset.read_pictures=false",
        dataset.path.front());
  }
  if (dataset.packing == "concat" || dataset.overlong == "split" || !dataset.document_mask) {
    fail_usage("dataset.packing=concat and dataset.overlong=split would cut or mix up pictures: leave them out");
  }
  if (dataset.train_on == "all") {
    fail_usage("dataset.train_on=all cannot be used with pictures: leave it out");
  }
}

void prepare_pictures(const FinetunePlan& plan, bool encodes) {
  const FinetuneConfig& config = plan.config();
  std::set<TiledPicture> pictures;
  collect_pictures(plan.dataset().corpora, config, pictures);
  if (config.validation.enable && !holds_out_examples(config.validation)) {
    const LogFilter said_by_the_loader(LogFilter::Drops::kAll);
    collect_pictures(build_dataset(validation_dataset(config.dataset, config.validation), plan.tokenizer()).corpora, config,
                     pictures);
  }
  const ImageProcessor& processor = *plan.tokenizer().image_processor();
  log_info("{} pictures of at most {} tokens each (model.image_tokens)", pictures.size(), processor.trained_tokens);
  if (pictures.empty()) {
    fail_usage(
        "the data names pictures, but no example shows one to the model. To train on the text alone, add "
        "dataset.read_pictures=false");
  }
  if (!encodes) {
    return;
  }
  const World& world = plan.world();
  const auto cache = open_image_encoder(plan.base());  // frees the encoder before the decoder is loaded
  const auto encode = [&](const std::set<TiledPicture>& some) {
    TaskProgress progress("encoding pictures");
    cache->prepare(some, world.device(), std::bind_front(&TaskProgress::show, &progress));
    throw_if_stop_requested();
  };
  encode(share_of_pictures(pictures, world.rank(), world.size()));
  world.wait_for_all();
  encode(pictures);  // those of machines with another cache
  world.wait_for_all();
}

}  // namespace rhea
