// element_names_test.cpp: deployments that rename or reorder the elements of tuples.
#include "rig.hpp"
#include "tables/schema/schema.hpp"

namespace raftcs::tables::test::TEST_FILE {
namespace {

// A sample of the stored format.
constexpr const char* kSchema =
    "table t: (str, str) -> {n: int, tags: set[(int, int)]}\n"
    "service @\"t.key order sku\\nt.row.1.0 x y\\n\"\n";

std::string deployed(std::string_view schema, const std::string& key, const std::string& item) {
  Result<Definition> code =
      parse_definition("table t: " + key + " -> {n: int, tags: set[" + item + "]}");
  if (!code) return code.status().text();
  const Result<std::string> grown = bind(schema, &*code);
  if (!grown) return grown.status().text();
  return *grown + (code->hazards.empty() ? "" : code->hazards[0]);
}

TEST(ElementNames, AreStoredWithTheSchemaAndOutliveCodeWithoutNames) {
  EXPECT_EQ(deployed("", "(order: str, sku: str)", "(x: int, y: int)"), kSchema);
  EXPECT_EQ(deployed(kSchema, "(order: str, sku: str)", "(x: int, y: int)"), kSchema);
  EXPECT_EQ(deployed(kSchema, "(str, str)", "(int, int)"), kSchema);
}

TEST(ElementNames, MayChangeButAMoveIsAHazard) {
  EXPECT_PRED2(has, deployed(kSchema, "(order: str, item: str)", "(int, int)"), "t.key order item");
  EXPECT_PRED2(has, deployed(kSchema, "(sku: str, order: str)", "(int, int)"), "t.key sku order");
  EXPECT_PRED2(has, deployed(kSchema, "(sku: str, order: str)", "(int, int)"),
               "the key of table 't': the elements (order, sku) are stored by position");
  EXPECT_PRED2(has, deployed(kSchema, "(str, str)", "(y: int, z: int)"),
               "table 't', field 'tags': the elements (x, y)");
}

TEST(ElementNames, AreGivenForAllElementsAndOnlyOnce) {
  EXPECT_PRED2(has, deployed("", "(a: str, str)", "int"), "expected ':'");
  EXPECT_PRED2(has, deployed("", "(a: str, a: str)", "int"), "occurs twice");
}

}  // namespace
}  // namespace raftcs::tables::test::TEST_FILE
