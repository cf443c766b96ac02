// idioms_test.cpp: the shared idioms of the row contract (../idioms.txt), through raftcs_value.h.
#include <fstream>
#include <map>

#include "rig.hpp"

namespace rig::idioms {

const std::vector<const char*> kOld = {"jobs: int -> {name: str, steps: list[{n: int}]}",
                                       "done: int -> {name: str, steps: list[{n: int}]}"};
const std::vector<const char*> kNew = {
    "jobs: int -> {name: str, steps: list[{n: int}], rank: int = 0}",
    "done: int -> {name: str, steps: list[{n: int}], rank: int = 0}"};

Value job(Txn txn, int64_t key) { return row(txn, "jobs", key); }
std::string name_of(Value job) { return raftcs_get_str(job, "name"); }
void must(Service& service, const std::function<void(Txn)>& code) {
  EXPECT_EQ(service.command(code), "");
}

// Each row as "KEY NAME RANK", read by the newer code.
std::string contents(Service& service, const char* table = "jobs") {
  EXPECT_EQ(service.deploy(kNew), "");
  std::string all;
  must(service, [&](Txn txn) {
    Value each = raftcs_scan(raftcs_table(txn, table));
    while (raftcs_next(each) != 0)
      all += std::to_string(raftcs_get_int(raftcs_key(each), nullptr)) + " " + name_of(each) + " " +
             std::to_string(raftcs_get_int(each, "rank")) + ", ";
  });
  return all;
}

void swap_jobs(Txn txn) {
  Value kept = raftcs_copy(job(txn, 1));
  raftcs_set_value(job(txn, 1), nullptr, job(txn, 2));
  raftcs_set_value(job(txn, 2), nullptr, kept);
}

void move_jobs(Txn txn) {
  Value taken = raftcs_copy(job(txn, 1));
  raftcs_erase(job(txn, 1));
  raftcs_set_value(job(txn, 3), nullptr, taken);
  raftcs_set_value(row(txn, "done", 2), nullptr, job(txn, 2));
  raftcs_erase(job(txn, 2));
}

void fill(Txn txn, const char* table, int64_t count) {
  for (int64_t i = 1; i <= count; ++i) raftcs_set_str(row(txn, table, i), "name", "any");
}

// Each case starts with the newer code, and with the jobs "1 ann 10" and "2 bob 20".
const std::map<std::string, void (*)(Service&)> kCases = {
    {"change_in_place",
     [](Service& s) {
       must(s, [](Txn txn) {
         raftcs_set_int(raftcs_append(raftcs_field(job(txn, 1), "steps")), "n", 1);
       });
       const auto step = [](Txn txn) {
         return raftcs_at_int(raftcs_field(job(txn, 1), "steps"), 0);
       };
       must(s, [&](Txn txn) { raftcs_set_int(step(txn), "n", 5); });
       must(s, [&](Txn txn) { EXPECT_EQ(raftcs_get_int(step(txn), "n"), 5); });
     }},
    {"read_twice",
     [](Service& s) {
       must(s, [](Txn txn) {
         Value first = job(txn, 1), second = job(txn, 1);
         raftcs_set_int(first, "rank", 11);
         raftcs_set_int(second, "rank", raftcs_get_int(second, "rank") + 1);
       });
       EXPECT_EQ(contents(s), "1 ann 12, 2 bob 20, ");
     }},
    {"keep_old_row",  // a handle is a place, so the row is kept as a copy
     [](Service& s) {
       must(s, [](Txn txn) {
         Value old = raftcs_copy(job(txn, 1));
         const char* name = raftcs_get_str(job(txn, 1), "name");
         raftcs_set_value(job(txn, 1), nullptr, job(txn, 2));
         raftcs_erase(job(txn, 1));
         EXPECT_EQ(name_of(old) + name, "annann");
       });
     }},
    {"swap",
     [](Service& s) {
       must(s, swap_jobs);
       EXPECT_EQ(contents(s), "1 bob 20, 2 ann 10, ");
     }},
    {"move",
     [](Service& s) {
       must(s, move_jobs);
       EXPECT_EQ(contents(s) + contents(s, "done"), "3 ann 10, 2 bob 20, ");
     }},
    {"read_only",
     [](Service& s) {
       must(s, [](Txn txn) {
         raftcs_exists(raftcs_field(job(txn, 9), "steps"), nullptr);
         raftcs_set_str(raftcs_copy(job(txn, 1)), "name", "other");
       });
       EXPECT_EQ(contents(s), "1 ann 10, 2 bob 20, ");
     }},
    {"write_during_scan",
     [](Service& s) {
       must(s, [](Txn txn) { fill(txn, "jobs", 200); });
       must(s, [](Txn txn) {
         std::string seen;
         Value each = raftcs_scan(raftcs_table(txn, "jobs"));
         while (raftcs_next(each) != 0) {
           const int64_t key = raftcs_get_int(raftcs_key(each), nullptr);
           if (key == 100) raftcs_set_str(job(txn, 101), "name", "changed");
           if (key == 101) raftcs_erase(job(txn, 102));
           if (key == 199) raftcs_set_str(job(txn, 300), "name", "added");
           if (name_of(each) != "any" || key == 102) seen += name_of(each) + " ";
         }
         EXPECT_EQ(seen, "changed added ");
       });
     }},
    {"nested_scans",
     [](Service& s) {
       must(s, [](Txn txn) {
         std::string seen;
         Value outer = raftcs_scan(raftcs_table(txn, "jobs"));
         while (raftcs_next(outer) != 0) {
           const char* name = raftcs_get_str(outer, "name");
           Value inner = raftcs_scan(raftcs_table(txn, "jobs"));
           while (raftcs_next(inner) != 0) seen += name + name_of(inner) + " ";
         }
         EXPECT_EQ(seen, "annann annbob bobann bobbob ");
       });
     }},
    {"pop_in_turn",
     [](Service& s) {
       must(s, [](Txn txn) {
         fill(txn, "jobs", 500);
         fill(txn, "done", 500);
       });
       must(s, [](Txn txn) {
         for (int64_t i = 0; i < 1000; ++i) {
           Value first = raftcs_scan(raftcs_table(txn, i % 2 == 0 ? "jobs" : "done"));
           raftcs_next(first);
           ASSERT_EQ(raftcs_get_int(raftcs_key(first), nullptr), i / 2 + 1);
           raftcs_erase(first);
         }
       });
       EXPECT_EQ(contents(s) + contents(s, "done"), "");
     }},
    {"failure_discards_all",
     [](Service& s) {
       EXPECT_NE(s.command([](Txn txn) {
         move_jobs(txn);
         raftcs_fail(txn, "halfway");
       }),
                 "");
       EXPECT_EQ(contents(s) + contents(s, "done"), "1 ann 10, 2 bob 20, ");
     }},
    {"service_state",  // C has no service object, and a handle holds nothing between calls
     [](Service& s) {
       ASSERT_EQ(s.deploy(kNew, {"command count(n: int = 1)"}), "");
       const auto count = [](Txn txn) {
         EXPECT_EQ(raftcs_get_int(raftcs_arguments(txn), "n"), 1);
         raftcs_set_int(raftcs_arguments(txn), "n", 2);
       };
       EXPECT_EQ(s.run("count", count) + s.run("count", count), "");
     }},
    {"undeclared_field",
     [](Service& s) {
       EXPECT_TRUE(has(s.command([](Txn txn) { raftcs_set_int(job(txn, 1), "extra", 1); }),
                       "no field 'extra'"));
     }},
    {"inexact_number",
     [](Service& s) {
       ASSERT_EQ(s.deploy({"reals: int -> float32"}), "");
       EXPECT_TRUE(has(
           s.command([](Txn txn) { raftcs_set_float(row(txn, "reals", 1), nullptr, 16777217); }),
           "reals[1] cannot be 16777217"));
     }},
    {"equal_map_keys",  // they are one key from the start
     [](Service& s) {
       ASSERT_EQ(s.deploy({"prices: int -> map[decimal, int]"}), "");
       must(s, [](Txn txn) {
         Value map = row(txn, "prices", 1);
         raftcs_set_int(raftcs_at_str(map, "1.5"), nullptr, 7);
         EXPECT_EQ(raftcs_get_int(raftcs_at_str(map, "1.50"), nullptr), 7);
         EXPECT_EQ(raftcs_count(map, nullptr), 1u);
       });
     }},
    {"computed_argument",
     [](Service& s) {
       ASSERT_EQ(s.deploy(kNew, {"command add(order: {id: int computed} = {})"}), "");
       EXPECT_EQ(
           s.run("add",
                 [](Txn txn) { EXPECT_EQ(raftcs_exists(raftcs_arguments(txn), "order.id"), 0); }),
           "");
       EXPECT_TRUE(
           has(s.run("add", [](Txn txn) { raftcs_get_int(raftcs_arguments(txn), "order.id"); }),
               "arguments.order.id was omitted"));
     }},
    {"computed_new_field",
     [](Service& s) {
       EXPECT_TRUE(has(s.deploy({"jobs: int -> {name: str, token: uuid computed}"}), "token"));
     }},
    {"rollback_update",
     [](Service& s) {
       ASSERT_EQ(s.deploy(kOld), "");
       must(s, [](Txn txn) {
         raftcs_set_str(job(txn, 1), "name", "amy");
         raftcs_set_empty(job(txn, 2), nullptr);
         raftcs_set_str(job(txn, 2), "name", "ben");
       });
       EXPECT_EQ(contents(s), "1 amy 10, 2 ben 20, ");
     }},
    {"rollback_move",
     [](Service& s) {
       ASSERT_EQ(s.deploy(kOld), "");
       must(s, move_jobs);
       EXPECT_EQ(contents(s) + contents(s, "done"), "3 ann 10, 2 bob 20, ");
     }},
    {"rollback_swap",
     [](Service& s) {
       ASSERT_EQ(s.deploy(kOld), "");
       must(s, swap_jobs);
       EXPECT_EQ(contents(s), "1 bob 20, 2 ann 10, ");
     }},
    {"rollback_new_row",
     [](Service& s) {
       ASSERT_EQ(s.deploy(kOld), "");
       must(s, [](Txn txn) {
         raftcs_erase(job(txn, 1));
         raftcs_set_str(job(txn, 1), "name", "cy");
       });
       EXPECT_EQ(contents(s), "1 cy 0, 2 bob 20, ");
     }},
    {"swapped_bounds",
     [](Service& s) {
       must(s, [](Txn txn) {
         raftcs_next(raftcs_scan_range(raftcs_table(txn, "jobs"), job(txn, 5), job(txn, 1),
                                       RAFTCS_SCAN_REVERSE));
       });
       EXPECT_TRUE(has(s.take_messages(), "Give the lower bound first"));
     }},
    {"failure_details",
     [](Service& s) {
       EXPECT_EQ(s.command([](Txn txn) { raftcs_fail(txn, "the cause"); }),
                 "method 'write' failed: the cause");
     }},
};

void add_jobs(Txn txn) {
  for (const int64_t key : {1, 2}) {
    raftcs_set_str(job(txn, key), "name", key == 1 ? "ann" : "bob");
    raftcs_set_int(job(txn, key), "rank", 10 * key);
  }
}

std::string after_rollback(const std::function<void(Txn)>& code) {
  Service service(kNew);
  must(service, add_jobs);
  EXPECT_EQ(service.deploy(kOld), "");
  must(service, code);
  return contents(service);
}

TEST(Idioms, ACopyThatIsReplacedLosesTheUnknownFieldsOfItsRow) {
  const auto reuse_copy = [](Txn txn) {
    Value copy = raftcs_copy(job(txn, 1));
    raftcs_set_empty(copy, nullptr);
    raftcs_set_str(copy, "name", "cy");
    raftcs_set_value(job(txn, 2), nullptr, copy);
    raftcs_set_value(job(txn, 3), nullptr, copy);
  };
  EXPECT_EQ(after_rollback(reuse_copy), "1 ann 10, 2 cy 20, 3 cy 0, ");
}

TEST(Idioms, ASwapWithANewRowSwapsTheUnknownFields) {
  const auto swap_with_new = [](Txn txn) {
    raftcs_set_str(job(txn, 3), "name", "cy");
    Value kept = raftcs_copy(job(txn, 1));
    raftcs_set_value(job(txn, 1), nullptr, job(txn, 3));
    raftcs_set_value(job(txn, 3), nullptr, kept);
  };
  EXPECT_EQ(after_rollback(swap_with_new), "1 cy 0, 2 bob 20, 3 ann 10, ");
}

TEST(Idioms, ARowOfAnotherTypeIsANewValue) {
  Service service({kNew[0], "names: int -> {name: str, other: int = 0}"});
  must(service, add_jobs);
  must(service, [](Txn txn) { raftcs_set_str(row(txn, "names", 1), "name", "cy"); });
  ASSERT_EQ(service.deploy({kOld[0], "names: int -> {name: str}"}), "");
  must(service, [](Txn txn) { raftcs_set_value(job(txn, 1), nullptr, row(txn, "names", 1)); });
  EXPECT_EQ(contents(service), "1 cy 10, 2 bob 20, ");
}

// Returns the messages of older code that moves job 1 to a table with these declarations.
std::string after_archiving(const char* newer, const char* older, const char* part = nullptr,
                            bool erases = true) {
  Service service({kNew[0], newer});
  must(service, add_jobs);
  EXPECT_EQ(service.deploy({kOld[0], older}), "");
  service.take_messages();
  must(service, [&](Txn txn) {
    raftcs_set_value(row(txn, "archive", 1), part, job(txn, 1));
    if (erases) raftcs_erase(job(txn, 1));
  });
  return service.take_messages();
}

TEST(Idioms, AMoveToATableWithoutTheUnknownFieldGetsAWarning) {
  const std::string row_type = std::string(kOld[0]).substr(std::string(kOld[0]).find('{'));
  const std::string same = "archive: int -> " + row_type;
  const std::string wider = same.substr(0, same.size() - 1) + ", day: int = 0}";
  const std::string nested = "archive: int -> {job: " + row_type + "}";
  EXPECT_TRUE(has(after_archiving(same.c_str(), same.c_str()), "'rank'"));
  EXPECT_TRUE(has(after_archiving(wider.c_str(), wider.c_str()), "'rank'"));
  EXPECT_TRUE(has(after_archiving(wider.c_str(), same.c_str()), "'rank'"));
  EXPECT_TRUE(has(after_archiving(nested.c_str(), nested.c_str(), "job"), "'rank'"));
  EXPECT_EQ(after_archiving(same.c_str(), same.c_str(), nullptr, false), "");
}

TEST(Idioms, ACopyInAnotherTypeGetsAWarningBeforeItsSourceIsErased) {
  const std::string known = "name: str, steps: list[{n: int}]";
  for (const bool is_nested : {false, true}) {
    const auto archive = [&](const std::string& fields) {
      return "archive: int -> {day: int = 0, " + (is_nested ? "job: {" + fields + "}" : fields) +
             "}";
    };
    for (const bool erases : {false, true})
      EXPECT_TRUE(has(after_archiving(archive(known + ", rank: int = 0").c_str(),
                                      archive(known).c_str(), is_nested ? "job" : nullptr, erases),
                      "'rank'"))
          << is_nested << erases;
  }
}

TEST(Idioms, AnArchivedRowThatWasDisplacedOrMovedFirstGetsAWarning) {
  const std::string archive = "archive" + std::string(kOld[0]).substr(4);
  void (*const bodies[])(Txn) = {[](Txn txn) {
                                   raftcs_set_value(row(txn, "archive", 1), nullptr, job(txn, 1));
                                   raftcs_set_value(job(txn, 1), nullptr, job(txn, 2));
                                   raftcs_erase(job(txn, 2));
                                 },
                                 [](Txn txn) {
                                   raftcs_set_value(job(txn, 3), nullptr, job(txn, 1));
                                   raftcs_erase(job(txn, 1));
                                   raftcs_next(raftcs_scan(raftcs_table(txn, "jobs")));
                                   raftcs_set_value(row(txn, "archive", 1), nullptr, job(txn, 3));
                                   raftcs_erase(job(txn, 3));
                                 }};
  for (const auto body : bodies) {
    Service service({kNew[0], archive.c_str()});
    must(service, add_jobs);
    ASSERT_EQ(service.deploy({kOld[0], archive.c_str()}), "");
    must(service, body);
    EXPECT_TRUE(has(service.take_messages(), "seems to move the row to 'archive'"));
  }
}

TEST(Idioms, ALedgerEntryAndAReplacedCopyGetNoWarning) {
  Service service(
      {kNew[0], kNew[1], "log: int -> {day: int = 0, name: str, steps: int = 0, note: int = 0}"});
  must(service, add_jobs);
  must(service, [](Txn txn) { raftcs_set_value(row(txn, "done", 2), nullptr, job(txn, 2)); });
  ASSERT_EQ(
      service.deploy({kOld[0], kOld[1], "log: int -> {day: int = 0, name: str, steps: int = 0}"}),
      "");
  must(service, [](Txn txn) {
    raftcs_set_str(row(txn, "log", 1), "name", raftcs_get_str(job(txn, 1), "name"));
  });
  must(service, [](Txn txn) {
    raftcs_set_value(row(txn, "done", 2), nullptr, job(txn, 1));
    raftcs_set_int(raftcs_append(raftcs_field(job(txn, 1), "steps")), "n", 1);
  });
  EXPECT_EQ(service.take_messages(), "");
}

TEST(Idioms, DeletingARowAndCountingItGetsNoWarning) {
  Service service({kNew[0], "counts: str -> {deleted: int}"});
  must(service, add_jobs);
  ASSERT_EQ(service.deploy({kOld[0], "counts: str -> {deleted: int}"}), "");
  service.take_messages();
  must(service, [](Txn txn) {
    raftcs_set_int(row(txn, "counts", raftcs_get_str(job(txn, 1), "name")), "deleted", 1);
    raftcs_erase(job(txn, 1));
  });
  EXPECT_EQ(service.take_messages(), "");
}

TEST(Idioms, EachOneOfTheSharedListHolds) {
  std::ifstream list(IDIOMS_FILE);
  size_t count = 0;
  for (std::string line; std::getline(list, line);) {
    if (line.empty() || line[0] == '#') continue;
    const std::string name = line.substr(0, line.find(' '));
    SCOPED_TRACE(name);
    ASSERT_TRUE(kCases.contains(name));
    Service service(kNew);
    must(service, add_jobs);
    kCases.at(name)(service);
    ++count;
  }
  EXPECT_EQ(count, kCases.size());
}

}  // namespace rig::idioms
