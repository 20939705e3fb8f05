// rhea/optim/clip.h: as in ead3562

#if (!defined(SECTION) || SECTION == 96)
#include <rhea/optim/lr_schedule.h>
namespace rhea {
static_assert(sizeof(rhea::LrScheduleOptions) > 0);
SAME(decltype(rhea::LrScheduleOptions::warmup_steps), std::int64_t);
SAME(decltype(rhea::LrScheduleOptions::decay_ratio), std::optional<double>);
SAME(decltype(rhea::LrScheduleOptions::decay_type), std::string);
SAME(decltype(rhea::LrScheduleOptions::min_lr_factor), double);
SAME(decltype(rhea::LrScheduleOptions::follows_run), bool);
VALID(rhea::LrScheduleOptions{.warmup_steps = value<std::int64_t>(), .decay_ratio = value<std::optional<double>>(), .decay_type = value<std::string>(), .min_lr_factor = value<double>(), .follows_run = value<bool>()});
static_assert(sizeof(rhea::LrSchedule) > 0);
LINKS(&construct<rhea::LrSchedule, const LrScheduleOptions &, std::int64_t>);
LINKS(&construct<rhea::LrSchedule, const LrScheduleOptions &, std::int64_t, bool>);
LINKS(static_cast<Member<rhea::LrSchedule, double(std::int64_t) const>>(&rhea::LrSchedule::factor));
LINKS(static_cast<Member<rhea::LrSchedule, bool() const>>(&rhea::LrSchedule::follows_run));
LINKS(static_cast<Member<rhea::LrSchedule, void(std::int64_t)>>(&rhea::LrSchedule::set_total_steps));
LINKS(static_cast<Member<rhea::LrSchedule, std::int64_t(std::int64_t) const>>(&rhea::LrSchedule::first_decaying_step));
}
#endif

// rhea/optim/named_tensor.h: as in ead3562

// rhea/optim/optimizer.h: as in 3d9d9048
