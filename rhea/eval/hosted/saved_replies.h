// The replies that a command has paid for. Each is appended to a file as it comes, so that a repeated command finds it.
#pragma once

#include <chrono>
#include <filesystem>
#include <map>
#include <string>

namespace rhea {

// Returns the last body of each key; none without the file.
std::map<std::string, std::string> read_saved_replies(const std::filesystem::path& file);
void save_reply(const std::filesystem::path& file, const std::string& key, const std::string& body);

// Goes by the last of them. Is false without the file.
bool are_replies_older(const std::filesystem::path& file, std::chrono::days age);

// Notes beside the file that requests have failed, so that it must outlast the command.
void mark_replies_incomplete(const std::filesystem::path& file);
// Removes that note, and returns whether it was there.
bool take_incomplete_mark(const std::filesystem::path& file);

}  // namespace rhea
