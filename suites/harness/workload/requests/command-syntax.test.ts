/** `COUNT` and `EXEC` in a request file, and the values in a shell command. */
import { existsSync, readdirSync } from "node:fs";
import t from "tap";
import { perform } from "../../../../harness/workload/requests/commands/perform.ts";
import { parseRequestFile } from "../../../../harness/workload/requests/syntax/file.ts";
import { LocalServices } from "../../../support/local-services.ts";

const WRITE = "### write\nPOST http://shop/orders/{{id}}\n";
const fileOf = (text: string) => parseRequestFile(WRITE + text, "/a.http", {});

await t.test("a COUNT is a read, with a service and perhaps a path", async (t) => {
  const { reads, origins } = parseRequestFile(
    "@store = db\n### write\nPOST http://shop/pay\n### read\nCOUNT {{store}}\n### read-files\nCOUNT web /my files\n",
    "/a.http",
    {},
  );
  t.strictSame(
    reads.map(({ command }) => command),
    [
      { kind: "count", service: "db" },
      { kind: "count", service: "web", path: "/my files" },
    ],
  );
  t.same(origins, [{ text: "http://shop", at: "a.http:3" }]);
});

await t.test("the lines of an EXEC are the shell's", async (t) => {
  const script = "# retry\ncat <<END \\\n>> log\n\n# a\n// b\n@c = 1\n?? d\nEND\n";
  for (const gap of ["", "\n"]) {
    const [read] = fileOf(`### read\n# @expect status 0\nEXEC db\n${gap}:\n${script}`).reads;
    t.match(read?.command, { kind: "exec", service: "db" });
    t.equal(read?.command?.kind === "exec" && read.command.script, `:\n${script}`);
  }
  const folder = t.testdir({ "find.sh": "cat {{id}}\r\n" });
  const text = `${WRITE}### read\nEXEC db\n< ./find.sh\n`;
  t.equal(parseRequestFile(text, `${folder}/a.http`, {}).reads[0]?.by, "id");
});

await t.test("what cannot be honoured is refused with its line", async (t) => {
  const unsafe = /:5: \{\{id\}\} would not stay text/;
  const cases: [string, RegExp][] = [
    ["### setup\nCOUNT db", /:4: COUNT can only be a read$/],
    ["### tables\nCOUNT db", /:4: this command would be ignored/],
    ["### read\nCOUNT", /:4: expected the name of a service/],
    ["### read\nCOUNT db /files/{{id}}", /:4: .* cannot have a variable that changes/],
    ["### read\nCOUNT db\nAccept: x", /:5: COUNT has no headers or body/],
    ["### read\nCOUNT db\nCOUNT cache", /:5: a line with ### must come before/],
    ["\nCOUNT db", /:4: a line with ### must come before/],
    ["### read\n# @expect $.a > 1\nCOUNT db", /:4: @expect does not apply to COUNT/],
    ["### read\nEXEC db", /:4: expected a shell command on the lines below/],
    ["### read\nEXEC db ls", /:4: expected a shell command on the lines below/],
    ["### read\n# @no-redirect\nEXEC db\nls", /:4: @no-redirect does not apply/],
    ["### read\n# @expect status 200\nEXEC db\nls", /:4: a command has an exit status/],
    ["### read\n# @expect header A == b\nEXEC db\nls", /:4: a command has no headers/],
    ["### read\nEXEC db\necho '{{id}}", /:5: cannot read this shell command/],
    ...[
      "{{id}} a",
      "echo $(( {{id}} ))",
      "(( {{id}} ))",
      "[[ {{id}} -eq 1 ]]",
      "echo `echo {{id}}`",
      "echo \\{{id}}",
      "echo $'{{id}}'",
      'echo "$\u007b{id}}"',
      "echo $\u007ba:-{{id}} }",
    ].map((line): [string, RegExp] => [`### read\nEXEC db\n${line}`, unsafe]),
  ];
  for (const [text, message] of cases) t.throws(() => fileOf(text), { message }, text);
  t.throws(() => parseRequestFile("### write\nEXEC db\nls", "/a.http", {}), {
    message: /:2: EXEC can only be a read or a step of the setup/,
  });
});

await t.test("a value stays text wherever it stands", async (t) => {
  const value = "a  b * '$(touch x)' \"`touch y`\"; touch z\nEND\n\\ $HOME é";
  const V = "{{write.response.body}}";
  const cases = {
    [`printf '<%s>' ${V}`]: `<${value}>`,
    [`printf '<%s>' a${V}b "c ${V}d" 'e\\${V}$f'`]: `<a${value}b><c ${value}d><e\\${value}$f>`,
    [`printf '<%s>' "'${V}'" '"${V}"'`]: `<'${value}'><"${value}">`,
    [`printf '<%s>' "$(printf '[%s]' ${V} '${V}')"`]: `<[${value}][${value}]>`,
    [`# it's ${V}\nv=${V}\nfor w in ${V}; do printf '<%s>' "$v" "$w"; done`]: `<${value}><${value}>`,
    [`cat <<END\n'${V}' "${V}" $(printf '[%s]' ${V})\nEND`]: `'${value}' "${value}" [${value}]`,
    [`cat <<'END'\n$a \\${V} \`b\` \\\n# ${V}\nEND`]: `$a \\${value} \`b\` \\\n# ${value}`,
    [`v=$(cat <<-"END"\n\t$a ${V}\n\tEND\n)\nprintf %s "$v"`]: `$a ${value}`,
  };
  const folder = t.testdir();
  for (const shell of ["/bin/sh", "/bin/bash"].filter(existsSync)) {
    const services = new LocalServices(folder);
    const run = services.run.bind(services);
    services.run = (command) => run({ ...command, argv: command.argv.with(0, shell) });
    for (const [script, body] of Object.entries(cases)) {
      const [read] = fileOf(`### read\nEXEC db\n${script}`).reads;
      const picks = read?.parts.filter(({ from }) => from === "write") ?? [];
      const values = new Map(picks.map((part) => [part, value]));
      const sent = { id: 1, values, needsBytes: false };
      const reply = read?.command && (await perform(read.command, sent, services, 30_000));
      t.strictSame(reply, { status: 200, exitStatus: 0, headers: {}, body }, script);
    }
  }
  t.same(readdirSync(folder), []);
});
