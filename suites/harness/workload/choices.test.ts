/** Options that take a value from a list accept its usual spellings. */
import t from "tap";
import * as v from "valibot";
import { optionSchemasOf } from "../../../harness/servers/adapter/definition.ts";
import { listAppend } from "../../../harness/workload/builtin/list-append.ts";

const options = {
  ...listAppend.options,
  preVote: ["on", "off"],
  sync: ["no", "off"],
  n: ["1", "-1"],
};
const schema = v.object(optionSchemasOf(options));
const read = (name: string, given: unknown): unknown => {
  const { success, output } = v.safeParse(schema, { [name]: given });
  return success ? Reflect.get(output, name) : "refused";
};

for (const text of ["READ COMMITTED", "read_committed", "ReadCommitted", "read-committed"])
  t.equal(read("isolation", text), "read-committed", text);
t.equal(read("claim", "Snapshot Isolation"), "snapshot-isolation");
for (const text of ["read uncommitted", "read", "", "constructor", "true", null])
  t.equal(read("isolation", text), "refused", `${text}`);
t.same(
  [read("preVote", "false"), read("preVote", true), read("preVote", "OFF")],
  ["off", "on", "off"],
);
t.equal(read("sync", "NO"), "no", "a choice comes before a synonym");
t.same([read("n", -1), read("n", 1)], ["-1", "1"]);
