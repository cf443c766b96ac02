// service_keys.cpp: see service_keys.hpp.
#include "cli/service/service_keys.hpp"

#include <array>
#include <charconv>
#include <memory>

namespace tools {
namespace {

constexpr std::array<std::pair<std::string_view, uint64_t>, 4> kRetentionUnits{
    {{"d", 86'400'000}, {"h", 3'600'000}, {"m", 60'000}, {"s", 1000}}};

Json parse_retention(const std::string& text) {
  if (text == "default") return nullptr;
  uint32_t count = 0;
  const char* end = text.data() + text.size();
  const std::string_view unit(std::from_chars(text.data(), end, count).ptr, end);
  for (const auto& [name, ms] : kRetentionUnits)
    if (unit == name && count != 0) return count * ms;
  throw Failure(
      kUsage, "'" + text +
                  "' is not a retention: give default, or a whole time such as 90s, 30m, 8h or 2d");
}

std::string retention_text(uint64_t keep_ms) {
  for (const auto& [name, ms] : kRetentionUnits)
    if (keep_ms % ms == 0) return std::to_string(keep_ms / ms).append(name);
  return std::to_string(keep_ms) + "ms";
}

int run_service_keys(const Context& context, const Json& args) {
  const bool changes = args.contains("keep_ms");
  const std::string verb = changes ? "service_keys_set" : "service_keys";
  Session session(context.endpoint_list(), context.left_ms());
  const Json keys = parse_reply(session.admin({}, verb, args.dump()), verb);
  const After after = changes ? After::kDoing : After::kAsking;
  if (context.json()) {
    print_json(keys, after);
    return kDone;
  }
  const std::string keep = retention_text(keys.at("keep_ms").get<uint64_t>());
  const bool is_default = keys.value("is_default", false);
  std::string text = "keys: " + cell_of(keys.at("keys")) + "\nbytes: " + cell_of(keys.at("bytes")) +
                     "\nretention: " + keep + (is_default ? " (the default)\n" : "\n");
  if (changes && !is_default)
    text += "removed: " + cell_of(keys.at("removed")) + "\na retry more than " + keep +
            " after its command ran is not protected, and runs again\n"
            "keys from before feature level 9 are not extended. Imported ones are neither counted "
            "nor changed\n";
  if (changes && is_default) text += "stored keys keep their earlier retention\n";
  write_out(text, after);
  return kDone;
}

}  // namespace

void add_service_keys_command(CLI::App& service, Context& context) {
  CLI::App* command =
      service.add_subcommand("keys", "show or set the retention of a service's idempotency keys");
  const auto name = std::make_shared<std::string>(), keep = std::make_shared<std::string>();
  command->add_option("NAME", *name, "the service's name")->required();
  const CLI::Option* given = command->add_option(
      "--keep", *keep, "a time such as 8h, or default. Older keys are removed at once");
  command->callback([&context, name, keep, given] {
    context.action = [&context, name, keep, changes = given->count() != 0] {
      Json args{{"name", *name}};
      if (changes) args["keep_ms"] = parse_retention(*keep);
      return run_service_keys(context, args);
    };
  });
}

}  // namespace tools
