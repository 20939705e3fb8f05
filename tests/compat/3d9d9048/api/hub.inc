#if (!defined(SECTION) || SECTION == 72)
#include <rhea/hub/hub.h>
namespace rhea {
LINKS(static_cast<Pointer<bool(const std::string &)>>(&rhea::looks_like_hub_name));
LINKS(static_cast<Pointer<std::filesystem::path(const std::string &, const std::function<void (const std::filesystem::path &)> &, const std::function<void (const std::filesystem::path &)> &)>>(&rhea::find_or_download_model));
VALID(rhea::find_or_download_model(value<const std::string &>()));
LINKS(static_cast<Pointer<std::filesystem::path(const std::string &, const std::function<void (const std::filesystem::path &)> &)>>(&rhea::find_or_download_model_config));
VALID(rhea::find_or_download_model_config(value<const std::string &>()));
LINKS(static_cast<Pointer<bool(const std::string &)>>(&rhea::is_hub_dataset));
static_assert(sizeof(rhea::HubDataset) > 0);
LINKS(&construct<rhea::HubDataset, const std::string &>);
LINKS(&construct<rhea::HubDataset, const std::string &, const std::string &>);
SAME(rhea::HubDataset::PatternsOfCard, std::function<std::vector<std::string> (const std::filesystem::path &)>);
LINKS(&construct<rhea::HubDataset, const std::string &, const std::string &, const rhea::HubDataset::PatternsOfCard &>);
LINKS(static_cast<Member<rhea::HubDataset, const std::string &() const>>(&rhea::HubDataset::path));
LINKS(static_cast<Member<rhea::HubDataset, const std::string &() const>>(&rhea::HubDataset::commit));
LINKS(static_cast<Member<rhea::HubDataset, const std::filesystem::path &() const>>(&rhea::HubDataset::folder));
LINKS(static_cast<Member<rhea::HubDataset, const std::vector<std::filesystem::path> &() const>>(&rhea::HubDataset::files));
LINKS(static_cast<Member<rhea::HubDataset, void(const std::vector<std::filesystem::path> &) const>>(&rhea::HubDataset::download));
LINKS(static_cast<Member<rhea::HubDataset, const std::string &(const std::filesystem::path &) const>>(&rhea::HubDataset::repository_path));
LINKS(static_cast<Member<rhea::HubDataset, std::uint64_t(const std::filesystem::path &) const>>(&rhea::HubDataset::size));
LINKS(static_cast<Member<rhea::HubDataset, const std::string &(const std::filesystem::path &) const>>(&rhea::HubDataset::checksum));
LINKS(static_cast<Member<rhea::HubDataset, std::filesystem::path(const std::filesystem::path &, const std::filesystem::path &, std::stop_token) const>>(&rhea::HubDataset::fetch));
}
#endif
