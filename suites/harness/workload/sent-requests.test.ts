/** A request file is sent to a container with all that it reads, and nothing else. */
import { join } from "node:path";
import t from "tap";
import { parseRequestFile } from "../../../harness/workload/requests/syntax/file.ts";
import { Inputs } from "../../../harness/workload/requests/syntax/inputs.ts";

await t.test("the inputs are the files and variables that were used", async (t) => {
  const files = {
    "body.json": '{"by": "{{$processEnv USED}}", "to": "{{$dotenv TO}}"}',
    ".env": "TO=you",
    "http-client.env.json": '{"local": {"host": "app"}}',
  };
  const folder = t.testdir({ ...files, "unused.json": "{}" });
  const text = "POST http://{{host}}/\n\n<@ ./body.json\n";
  const { inputs } = parseRequestFile(text, join(folder, "a.http"), { USED: "me", OTHER: "no" });
  const expected = Object.entries(files).map(
    ([name, content]) => [join(folder, name), content] as const,
  );
  t.strictSame(inputs, { files: Object.fromEntries(expected), variables: { USED: "me" } });

  const sent = new Inputs({ OTHER: "the container's" }, inputs);
  t.equal(sent.variable("USED"), "me");
  t.equal(sent.variable("OTHER"), undefined);
  t.ok(sent.exists(join(folder, ".env")));
  t.notOk(sent.exists(join(folder, "unused.json")), "the disk is not asked");
});
