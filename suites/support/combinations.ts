/**
 * Generates command lines in which every pair of values occurs: of the command, the guest or system,
 * the level, the bed and the kind of workload. Each line changes two values of a command that works.
 * A denser covering array would hide most pairs behind the refusal of a third value.
 */
import { copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { GUEST_FILES, GUESTS } from "../../harness/guests/registry.ts";
import { builtFile } from "../../harness/support/package-paths.ts";
import { bedsOf, SYSTEMS } from "../../harness/systems/registry.ts";

/** Even loading a compose service needs Docker, so service-application.test.ts has its table. */
const ALL_GUESTS = [...GUESTS, ...GUEST_FILES].filter(({ kind }) => kind !== "service");
const SERVERS = SYSTEMS.filter(({ servers }) => servers !== undefined);

/** The only subject that serves HTTP. */
export const HTTP_GUEST = "--guest ./app.mjs";

const VALUES = {
  command: ["run", "random", "limits", "compare", "up"],
  subject: [
    ...ALL_GUESTS.map(({ name }) => `--guest ${name}`),
    ...SERVERS.map(({ name }) => `--system ${name}`),
  ],
  level: ["level2", "level1", "level3", "dr"],
  bed: ["local", "sim", "compose", "ssh"],
  workload: ["", "list", "bank", "./requests.http", "http://cluster/"],
} as const;

type Dimension = keyof typeof VALUES;
type Choice = { readonly [Name in Dimension]: (typeof VALUES)[Name][number] };

export interface Combination extends Choice {
  /** Arguments, separated by spaces. */
  readonly line: string;
  /** The reasons to refuse it, of which the message must give one. Empty if it is supported. */
  readonly reasons: readonly string[];
}

/** The pairs around a real run, and again around a simulated one. */
export function combinations(): readonly Combination[] {
  const usual = { command: "run", subject: "--guest kv", level: "level2", workload: "" } as const;
  const choices = (["local", "sim"] as const)
    .flatMap((bed) => neighboursOf({ ...usual, bed }))
    .flatMap(neighboursOf)
    .concat(
      neighboursOf({ ...usual, bed: "local", subject: HTTP_GUEST, workload: "./requests.http" }),
    )
    .filter(canBeTyped);
  const byLine = new Map(choices.map((choice) => [lineOf(choice), choice]));
  return [...byLine].map(([line, choice]) => ({ ...choice, line, reasons: reasonsOf(choice) }));
}

/** The choices that differ in at most one value. */
function neighboursOf(choice: Choice): readonly Choice[] {
  return Object.entries(VALUES).flatMap(([name, values]) =>
    values.map((value): Choice => ({ ...choice, [name]: value })),
  );
}

/** Not every command has a flag for every value. */
function canBeTyped({ command, bed }: Choice): boolean {
  if (command === "up") return bed === "local";
  return command !== "compare" || bed !== "ssh";
}

const SCENARIOS = {
  level1: "level1/kill-host",
  level2: "any/kill-primary",
  level3: "level3/kill-active",
  dr: "dr/site-loss",
};
const PROFILES = {
  level1: "swarm/pool",
  level2: "swarm/everything",
  level3: "swarm/everything --level 3",
  dr: "swarm/dr",
};
const IMAGE_OPTIONS = ["client=redis://vm:6379", "memoryMB=256"];

function lineOf(choice: Choice): string {
  const { command, subject, bed, workload } = choice;

  const options = subject.endsWith(".qcow2") ? IMAGE_OPTIONS : [];
  const bedFlag = bed === "ssh" ? "--ssh b=site-b,third=site-c" : `--bed ${bed}`;
  return [
    commandOf(choice),
    ...options.map((option) => `--option ${option}`),
    ...(command === "up" ? [] : [bedFlag, "--seed 1"]),
    ...(workload === "" ? [] : [`--workload ${workload}`]),
  ].join(" ");
}

function commandOf({ command, subject, level, workload }: Choice): string {
  const server = SERVERS.find(({ name }) => subject === `--system ${name}`);
  const hasNoLevel = server !== undefined && level === "level2";
  const target = hasNoLevel ? subject : `${subject} --level ${level === "dr" ? 2 : level.at(-1)}`;
  switch (command) {
    case "run":
      return `run ${SCENARIOS[level]} ${subject}`;
    case "random":
      return `run ${PROFILES[level]} ${subject}`;
    case "limits":
      return `limits ${target} --rtt 4ms --samples 100${level === "dr" ? " --with-dr" : ""}`;
    case "compare":
      return `compare ${server?.name ?? `${level} ${subject}`} --runs 1`;
    case "up":
      return `up ${target}${level === "dr" ? " --dr 20ms" : ""}${workload === "" ? "" : " --console"}`;
  }
}

/** The line's 100 samples decide a median on any machine, but cannot bound the default's p99. */
export function objectiveOf({ command, workload }: Combination): string {
  if (command !== "limits") return "";
  return ` --objective ${workload.includes("http") ? "request" : "write"}p50<500ms`;
}

function reasonsOf(choice: Choice): readonly string[] {
  const isPoolSweep = choice.command === "limits" && choice.level === "level1";
  return [
    ...(isPoolSweep ? ["Level 1 has no second site"] : []),
    ...subjectReasons(choice),
    ...workloadReasons(choice),
  ];
}

/** The reasons that remain once a flag is set. Null if the table does not have that flag's value. */
export function reasonsAfter(
  choice: Choice,
  flag: string,
  value: string,
): readonly string[] | null {
  const [name, chosen] = /^--(guest|system)$/.test(flag)
    ? ["subject", `${flag} ${value}`]
    : [flag.slice(2), flag === "--level" ? `level${value}` : value];
  const values: Readonly<Record<string, readonly string[]>> = VALUES;
  return values[name]?.includes(chosen) ? reasonsOf({ ...choice, [name]: chosen }) : null;
}

const WITH_SQL = ["--guest sqlite", "--guest postgres", "--system postgres", "--system galera"];
const WITHOUT_LISTS = ["--guest sqlite", "--system etcd", "--system nats"];

function workloadReasons({ command, subject, bed, workload }: Choice): readonly string[] {
  const isHttp = workload.includes("http");
  if (command === "up")
    return workload === "" || (isHttp && subject === HTTP_GUEST) ? [] : ["up --workload takes"];
  if (isHttp) return HTTP_REFUSALS[bed];
  if (subject === HTTP_GUEST) return ["needs a client", "has no client"];
  if (workload === "bank" && !WITH_SQL.includes(subject)) return ["needs sql"];
  return workload === "list" && WITHOUT_LISTS.includes(subject) ? ["needs append and list"] : [];
}

const HTTP_REFUSALS = {
  local: [],
  ssh: [],
  sim: ["opens real connections"],
  compose: ["cannot be reached from the containers"],
} as const;

function subjectReasons({ subject, level, bed }: Choice): readonly string[] {
  const guest = ALL_GUESTS.find(({ name }) => subject === `--guest ${name}`);
  const server = SERVERS.find(({ name }) => subject === `--system ${name}`);
  if (server !== undefined) {
    if (level === "level1") return ["it is written for pool"];
    const ofBed = bedsOf(server).includes(bed) ? [] : [`does not run in bed ${bed}`];
    return level === "level2" ? ofBed : [...ofBed, `${server.name} does not support`];
  }
  const ofLevel = level === "level2" ? undefined : guest?.refusals[level];
  return [ofLevel, guest?.refusals[bed]].flatMap((refusal) => refusal?.why ?? []);
}

const SERVER = `const fs = require("node:fs");
require("node:http").createServer(({ method, url }, reply) => {
  if (method === "PUT") fs.writeFileSync("data" + url, url, { flush: true });
  if (fs.existsSync("data" + url)) reply.end(url);
  else reply.writeHead(404).end();
}).listen(8080);`;

/**
 * Writes the files that the lines name. The image has only a boot signature, which is enough for a
 * refusal. `bin/ssh` fails, so that no line reaches another machine if `bin` leads the PATH.
 */
export function writeInputs(cwd: string): void {
  const guest = { command: [process.execPath, "-e", SERVER], port: 8080, data: "./data" };
  const requests = "### write\nPUT http://cluster/{{id}}\n\n### read\nGET http://cluster/{{id}}\n";
  const image = Buffer.alloc(1_048_576);
  image.writeUInt16BE(0x55aa, 510);
  for (const folder of ["data", "bin"]) mkdirSync(join(cwd, folder));
  writeFileSync(join(cwd, "app.mjs"), `export default ${JSON.stringify(guest)};`);
  writeFileSync(join(cwd, "requests.http"), requests);
  writeFileSync(join(cwd, "vm.qcow2"), image);
  writeFileSync(join(cwd, "bin/ssh"), "#!/bin/sh\nexit 255\n", { mode: 0o755 });
  copyFileSync(builtFile("node/guests/kv.wasm"), join(cwd, "app.wasm"));
}
