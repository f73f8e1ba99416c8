/** The shell and Perl that Faultline ships, as files or inside its sources, pass their checkers. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { execaSync } from "execa";
import t from "tap";
import type { AdapterNode } from "../../../harness/servers/adapter/adapter.ts";
import { withNameRelay } from "../../../harness/servers/adapter/devices/name-relay.ts";
import { scriptOf } from "../../../harness/servers/built-in/postgres/postgres.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { STORE_SCRIPT } from "../../../harness/workload/requests/commands/store-script.ts";
import type { Isolation } from "../../../node/block/isolation-script.ts";
import { type SandboxPlan, sandboxCommand } from "../../../node/block/sandbox-script.ts";
import { line } from "../../../node/block/shell.ts";
import { checkpointCommand } from "../../../node/qemu/command.ts";

const isMissing = execaSync("shellcheck", ["--version"], { reject: false }).failed;
const isRequired = process.env["FAULTLINE_REQUIRE_TOOLS"] === "1";
const NEEDS = { skip: isMissing && !isRequired && "needs ShellCheck", timeout: 120_000 };
t.setTimeout(300_000);

/** A script as the quoted argument of its interpreter. */
const NESTED = /\b(sh|perl)'? '?-(e|c|ec)'? '((?:[^']|'\\'')*)'/g;
/** In TypeScript: the one or two constants that are passed to a shell. */
const SCRIPT_NAME = /(?<="-e?c",\s+(?:[A-Z_]+, )?)([A-Z][A-Z_]+)\b/g;
/** These are made of several constants. */
const COMPOSED: Record<string, string> = { STORE_SCRIPT };

function findingsOf(program: string, words: readonly string[], input: string): readonly string[] {
  const { failed, stdout, stderr } = execaSync(program, words, { input, reject: false });
  return failed ? [`${program}: ${stdout}${stderr}`] : [];
}

function checkPerl(script: string): readonly string[] {
  return /^use strict;/m.test(script) ? findingsOf("perl", ["-c"], script) : ["not strict"];
}

function checkShell(script: string): readonly string[] {
  const dialect = script.startsWith("#!") ? [] : ["--shell=dash"];
  const own = findingsOf("shellcheck", [...dialect, "--severity=warning", "-"], script);
  const nested = [...script.matchAll(NESTED)].flatMap(([, program, flags, quoted = ""]) => {
    const inner = quoted.replaceAll("'\\''", "'");
    if (program === "perl") return checkPerl(inner);
    return checkShell(flags === "ec" ? `set -e\n${inner}` : inner);
  });
  return [...own, ...nested];
}

function* filesIn(folders: readonly string[]): Generator<readonly [string, string]> {
  const options = { recursive: true, withFileTypes: true } as const;
  for (const folder of folders) {
    for (const entry of readdirSync(join(packageRoot(), folder), options)) {
      const path = join(entry.parentPath, entry.name);
      if (entry.isFile()) yield [path, readFileSync(path, "utf8")];
    }
  }
}

/** The text of a string constant, with a word for each value that it interpolates. */
function constantIn(source: string, name: string): string | undefined {
  const literal = new RegExp(`const ${name} =\\s+([\`'"])((?:\\\\.|[^\\\\])*?)\\1;\n`, "s");
  const text = literal.exec(source)?.[2];
  return text?.replaceAll(/(?<!\\)\$\{[^}]*\}/g, "1").replaceAll(/\\([\\$`])/g, "$1");
}

await t.test("a mistake is found, however deeply it is quoted", NEEDS, async (t) => {
  const nest = (...command: string[]): string => line(["sh", "-c", line(command)]);
  t.match(checkShell(nest("sh", "-ec", 'echo "$typo"')), [/SC2154/]);
  t.match(checkShell(nest("perl", "-e", "use strict; print $typo")), [/Global symbol/]);
  t.same(checkShell(nest("perl", "-e", "print 1")), ["not strict"]);
});

await t.test("script files", NEEDS, async (t) => {
  for (const [path, text] of filesIn(["docs/examples", ".ci", "node", "harness", "chaos"])) {
    if (path.endsWith(".pl")) t.same(checkPerl(text), [], path);
    else if (path.endsWith(".sh") || /^#!.*sh\n/.test(text)) t.same(checkShell(text), [], path);
  }
});

await t.test("scripts that are constants", NEEDS, async (t) => {
  for (const [path, source] of filesIn(["node", "harness", "chaos"])) {
    for (const [, name = ""] of source.matchAll(SCRIPT_NAME)) {
      const script = COMPOSED[name] ?? constantIn(source, name);
      const stopsAtErrors = source.includes(`"-ec", ${name}`) ? "set -e\n" : "";
      t.same(script && checkShell(stopsAtErrors + script), [], `${name} in ${path}`);
    }
  }
});

await t.test("generated scripts", NEEDS, async (t) => {
  const folders = { workDir: "/app", dataDir: "/app/data", home: "/home", layerDir: "/layer" };
  const user = { uid: 1_000, gid: 1_000 };
  const isolation: Isolation = {
    ...folders,
    user,
    isLayerInMemory: true,
    port: 80,
    relay: ["relay"],
  };
  const plan: SandboxPlan = {
    command: ["serve"],
    install: ["install"],
    isUnprivileged: true,
    isBlank: true,
    isRoot: true,
  };
  const node = { name: "a", address: "127.0.0.1" } as AdapterNode;
  const commands = {
    postgres: ["sh", "-ec", scriptOf(node, node, true)],
    root: sandboxCommand(plan),
    bare: sandboxCommand({ ...plan, isBare: true }),
    "isolated, without root": sandboxCommand({ ...plan, isolation, isRoot: false }),
    checkpoints: checkpointCommand(["qemu"], 4_096, false),
    "name relay": withNameRelay("/volume", "/log", ["serve"]),
  };
  for (const [name, command] of Object.entries(commands))
    t.same(checkShell(line(command)), [], name);
});
