/** No output can act as a command of a CI runner. */
import t from "tap";
import { runnerCommandFilter } from "../../reports/support/runner-commands.ts";

const COMMANDS = {
  "::error::two\n": "::error:\\u003atwo\n",
  "one\r \t::stop-commands a=b::x::y\n": "one\r \t::stop-commands a=b:\\u003ax:\\u003ay\n",
  "a reply: ##[warning]one\n": "a reply: ##\\u005bwarning]one\n",
  "##vso[task.setvariable variable=a]b\n": "##vso\\u005btask.setvariable variable=a]b\n",
  "section_start:1:a\r": "section_start\\u003a1:a\r",
  "section_end:1:a\r": "section_end\\u003a1:a\r",
};

await t.test("a command is escaped, wherever the output is cut", async (t) => {
  for (const [text, expected] of Object.entries(COMMANDS)) {
    const outputs = Array.from(text, (_, at) => {
      const filter = runnerCommandFilter();
      return filter(text.slice(0, at)) + filter(text.slice(at));
    });
    t.strictSame([...new Set(outputs)], [expected]);
  }
});

await t.test("other text and the values of JSON stay as they are", async (t) => {
  const plain = "::ffff:10.0.0.1 GET /\nstd::io::Error at [::1]:80\n## [title]\n";
  t.equal(runnerCommandFilter()(plain), plain);
  t.strictSame(JSON.parse(runnerCommandFilter()(JSON.stringify(COMMANDS, null, 2))), COMMANDS);
});
