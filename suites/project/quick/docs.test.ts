/** The documentation matches the program, and references to and from it resolve. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import t from "tap";
import { scenarioJsonSchema } from "../../../chaos/plan/json-schema.ts";
import { RULES } from "../../../harness/systems/pair/invariants/rules.ts";
import { timingFor } from "../../../node/core/timing.ts";
import { unexportedTypes } from "../../tools/docs/api.ts";
import { generatedPages } from "../../tools/docs/pages.ts";

const read = (path: string): string => readFileSync(path, "utf8");

function filesIn(folder: string, pattern: RegExp): readonly string[] {
  return readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((name) => pattern.test(name))
    .map((name) => join(folder, name));
}

/** The first capture of every match. */
function captures(text: string, pattern: RegExp): readonly string[] {
  return [...text.matchAll(pattern)].map(([, found = ""]) => found);
}

/** Lists the references that do not resolve. Throws if the pattern finds none to check. */
function dangling(
  files: readonly string[],
  pattern: RegExp,
  resolves: (reference: string, file: string) => boolean,
): readonly string[] {
  const all = files.flatMap((file) => captures(read(file), pattern).map((to) => ({ file, to })));
  if (all.length === 0) throw new Error(`nothing matches ${pattern}`);
  return all.filter(({ to, file }) => !resolves(to, file)).map(({ file, to }) => `${file}: ${to}`);
}

function linkResolves(link: string, page: string): boolean {
  const [path = "", anchor] = link.split("#");
  const target = path === "" ? page : join(dirname(page), path);
  if (!existsSync(target)) return false;
  const slug = (heading: string): string =>
    heading
      .toLowerCase()
      .replaceAll(/[^\w -]/g, "")
      .replaceAll(" ", "-");
  return (
    anchor === undefined ||
    captures(read(target), /^#+ (.*)/gm)
      .map(slug)
      .includes(anchor)
  );
}

const PAGES = ["README.md", "CHANGELOG.md", "reports/README.md", ...filesIn("docs", /\.md$/)];
const PROTOCOL = filesIn("docs/internals/protocol", /\.md$/);
const SOURCES = ["node", "harness", "chaos", "reports", "suites", ".config"].flatMap((folder) =>
  filesIn(folder, /\.(ts|mjs|yaml)$/),
);
const RULE_NUMBER = /\b(?!P50|P9\d)((?:P|T|D|S|LS|SW|HA|DR|LAN|RT|BR|CP)[1-9]\d?)\b/g;

await t.test("generated pages are up to date (npm run docs)", async (t) => {
  for (const [path, text] of await generatedPages()) t.equal(read(path), text, path);
});

await t.test("every type in the API's signatures is exported", async (t) => {
  t.same(unexportedTypes(), []);
});

await t.test("the scenario reference names every field of the schema", (t) => {
  const pages = ["scenarios", "faults", "catalogue", "health", "results"];
  const text = pages.map((page) => read(`docs/reference/${page}.md`)).join("\n");
  const fields = new Set<string>();
  JSON.parse(scenarioJsonSchema(), (key, value: object) => {
    if (key === "properties") for (const field of Object.keys(value)) fields.add(field);
    return value;
  });
  t.ok(fields.has("atMs"));
  const isNamed = (field: string): boolean => new RegExp(`[\`. {]${field}[\`.:,} ]`).test(text);
  t.same(
    [...fields].filter((field) => field !== "$schema" && !isNamed(field)),
    [],
  );
  t.end();
});

await t.test("the index lists every guide and reference page", (t) => {
  const listed = captures(read("docs/README.md"), /\]\(([^)#]+)/g).map((to) => join("docs", to));
  const pages = PAGES.filter((page) => /^docs\/(guides|reference)\//.test(page));
  t.same(
    pages.filter((page) => !listed.includes(page)),
    [],
  );
  t.end();
});

await t.test("no page lets npx fetch the unrelated package of the same name", (t) => {
  t.same(
    PAGES.filter((page) => /npx faultline/.test(read(page))),
    [],
  );
  t.end();
});

await t.test("links, cited pages and cited tests exist", (t) => {
  t.same(dangling(PAGES, /\]\((?!https?:)([^)]+)\)/g, linkResolves), []);
  t.same(dangling([...SOURCES, ...PAGES], /\b(docs\/[\w/-]+\.md)/g, existsSync), []);
  const isTest = (name: string): boolean =>
    existsSync(`suites/${name}.test.ts`) || existsSync(name);
  t.same(dangling(PROTOCOL, /`((?:node|harness|chaos|e2e)\/[\w/-]+)`/g, isTest), []);
  t.end();
});

await t.test("every cited rule number is defined once and indexed", (t) => {
  const index =
    read("docs/internals/protocol/README.md").split("## Rule index")[1]?.split("\n") ?? [];
  const defined = PROTOCOL.flatMap((page) => {
    const rules = captures(read(page), /\*\*([A-Z]+\d+)\*\*/g);
    const row = index.find((line) => line.includes(`(${basename(page)})`)) ?? "";
    t.same(captures(row, RULE_NUMBER).toSorted(), rules.toSorted(), page);
    return rules;
  });
  t.equal(new Set(defined).size, defined.length);
  t.same(
    dangling([...SOURCES, ...PROTOCOL], RULE_NUMBER, (rule) => defined.includes(rule)),
    [],
  );
  t.end();
});

await t.test("the documented invariants and LAN timeouts are the program's", (t) => {
  const names = captures(read("docs/internals/protocol/invariants.md"), /^\| `([\w-]+)` \|/gm);
  t.same(names.toSorted(), RULES.toSorted());
  const rows = read("docs/internals/protocol/timeouts.md").matchAll(/^\| `(\w+)` \|.* (\d+) \|$/gm);
  const timeouts = Object.fromEntries(
    [...rows].map(([, name = "", ms]) => [name, Number(ms)] as const),
  );
  t.same({ ...timeouts, rateBound: 0.01 }, timingFor({ peer: 0, quorum: 0 }));
  t.end();
});
