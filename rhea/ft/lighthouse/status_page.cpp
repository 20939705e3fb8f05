#include "rhea/ft/lighthouse/status_page.h"

#include "rhea/core/escape_url.h"
#include "rhea/core/escape_xml.h"
#include "rhea/core/json_text.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cmath>
#include <ctime>
#include <string_view>

namespace rhea::ft {
namespace {

std::string_view state_of(const LighthouseStatus::Group& group) {
  return group.is_asking ? "ready for the next step" : group.is_in_quorum ? "training" : "starting";
}

std::string time_of_day(std::chrono::system_clock::time_point time) {
  const std::time_t seconds = std::chrono::system_clock::to_time_t(time);
  std::tm local{};
  localtime_r(&seconds, &local);
  return fmt::format("{:02}:{:02}:{:02}", local.tm_hour, local.tm_min, local.tm_sec);
}

constexpr std::string_view kHead = R"(<!doctype html>
<html lang="en"><head><meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1"><title>Rhea lighthouse</title>
<style>
body { font: 16px/1.5 system-ui, sans-serif; max-width: 60rem; margin: 2rem auto; padding: 0 1rem; color: #222; background: #fff }
table { border-collapse: collapse; width: 100% } th, td { text-align: left; padding: .3rem .8rem .3rem 0; border-bottom: 1px solid #ddd }
td.n, th.n { text-align: right } .waits { background: #fff3cd; padding: .5rem .8rem } small { color: #666 }
@media (prefers-color-scheme: dark) { body { color: #ddd; background: #181818 } th, td { border-color: #444 } .waits { background: #4d3f00 } small { color: #999 } }
</style></head><body>
<h1>Lighthouse</h1>
)";

}  // namespace

std::string confirmation_page(const std::string& replica_id) {
  return fmt::format(
      "{}<form method=\"post\" action=\"/end\"><p>End the replica group {}? The others continue without it.</p>\n"
      "<input type=\"hidden\" name=\"group\" value=\"{}\"><button>End it</button> <a href=\"/\">Back</a></form>\n"
      "</body></html>\n",
      kHead, escape_xml(name_of(replica_id)), escape_xml(replica_id));
}

std::string to_html(const LighthouseStatus& status) {
  const auto in_quorum = std::ranges::count_if(status.groups, &LighthouseStatus::Group::is_in_quorum);
  std::string html = std::string(kHead) + "<meta http-equiv=\"refresh\" content=\"1\">\n";
  html += status.quorum_id == 0
              ? "<p>No quorum yet.</p>\n"
              : fmt::format("<p>{} replica group{} in quorum {}.</p>\n", in_quorum, in_quorum == 1 ? "" : "s", status.quorum_id);
  if (!status.reason.empty()) {
    html += fmt::format("<p class=\"waits\">Waiting for the next quorum: {}.</p>\n", escape_xml(status.reason));
  }
  html +=
      "<table><tr><th>Replica group</th><th class=\"n\">Step</th><th>State</th><th class=\"n\">Failed attempts</th><th "
      "class=\"n\">Heartbeat</th><th></th></tr>\n";
  for (const LighthouseStatus::Group& group : status.groups) {
    html += fmt::format(
        "<tr><td>{}<br><small>{}</small></td><td class=\"n\">{}</td><td>{}</td><td class=\"n\">{}</td><td class=\"n\">{:.1f} s "
        "ago</td><td><a href=\"/end?group={}\">end</a></td></tr>\n",
        escape_xml(name_of(group.replica_id)), escape_xml(group.address), group.step, state_of(group), group.commit_failures,
        group.heartbeat_age, escape_url(group.replica_id));
  }
  html += fmt::format("</table>\n<h2>Events</h2>\n<p>{} quorums, {} lost groups.</p>\n<table>\n", status.quorums, status.losses);
  for (const LighthouseStatus::Event& event : status.events) {
    html += fmt::format("<tr><td>{}</td><td>{}</td></tr>\n", time_of_day(event.time), escape_xml(event.text));
  }
  return html + "</table>\n</body></html>\n";
}

std::string to_json(const LighthouseStatus& status) {
  nlohmann::ordered_json json = {{"quorum_id", status.quorum_id},
                                 {"quorums", status.quorums},
                                 {"losses", status.losses},
                                 {"reason", status.reason},
                                 {"groups", nlohmann::ordered_json::array()}};
  for (const LighthouseStatus::Group& group : status.groups) {
    json["groups"].push_back({{"replica_id", group.replica_id},
                              {"address", group.address},
                              {"step", group.step},
                              {"commit_failures", group.commit_failures},
                              {"heartbeat_age", std::round(group.heartbeat_age * 1000) / 1000},
                              {"is_asking", group.is_asking},
                              {"is_in_quorum", group.is_in_quorum}});
  }
  return dump_json(json, kNoIndent, InvalidUtf8::kReplace) + "\n";
}

std::string to_metrics(const LighthouseStatus& status) {
  const auto metric = [](std::string_view name, std::string_view kind, std::string_view help, std::int64_t value) {
    return fmt::format("# HELP rhea_lighthouse_{0} {2}\n# TYPE rhea_lighthouse_{0} {1}\nrhea_lighthouse_{0} {3}\n", name, kind,
                       help, value);
  };
  std::int64_t step = 0;
  for (const LighthouseStatus::Group& group : status.groups) {
    step = std::max(step, group.step);
  }
  const auto in_quorum = std::ranges::count_if(status.groups, &LighthouseStatus::Group::is_in_quorum);
  return metric("groups", "gauge", "Replica groups that live.", static_cast<std::int64_t>(status.groups.size())) +
         metric("groups_in_quorum", "gauge", "Replica groups that train together.", in_quorum) +
         metric("step", "gauge", "The furthest step of a replica group.", step) +
         metric("quorums_total", "counter", "Quorums that were completed.", status.quorums) +
         metric("losses_total", "counter", "Replica groups that ended or fell silent.", status.losses);
}

}  // namespace rhea::ft
