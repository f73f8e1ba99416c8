/**
 * Running a user's compose file as the system under test: its command-line flags, its links and its
 * unusual fields. These tests need Compose but no Docker engine. A bed is the environment of a run:
 * `sim`, `local`, `compose` or `containers`.
 */
import { chmodSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { execa } from "execa";
import t from "tap";
import { runProgram } from "../../../../chaos/cli/program.ts";
import { resolveLinks } from "../../../../chaos/faults/link-target.ts";
import { type RunFlags, readRequest } from "../../../../chaos/uses/ci/run-request.ts";
import { replayCommand } from "../../../../chaos/uses/ci/scenario-runs.ts";
import { rewrite } from "../../../../harness/bed/containers/engine/rewrite.ts";
import { findComposeProgram } from "../../../../harness/docker/file/config.ts";
import { readStack } from "../../../../harness/docker/file/stack.ts";
import { folderOf } from "../../../../harness/docker/leftovers.ts";
import { joinSystem } from "../../../../harness/support/system-flags.ts";
import { topologyOf, validateRun } from "../../../../harness/systems/stack/setup/topology.ts";
import { inShell } from "../../../chaos/cli/here.ts";
import { skipWithoutDocker as skip } from "../../../support/docker.ts";
import { inProject } from "../../../support/stacks.ts";

const FILE = `services:
  web: { image: web, expose: [8080], depends_on: [shipper], command: "run \${API_TOKEN:-none}" }
  cache: { image: "redis:7" }
  shipper: { image: shipper, volumes: ["./engine.sock:/engine.sock:ro"] }
  tap: { image: tap, network_mode: "service:shipper" }
`;
const SYSTEM = "--system ./compose.yml --without shipper,tap";

await t.test("a refused service can be left out, and mistakes are named", { skip }, async (t) => {
  const dir = t.testdir({
    "compose.yml": FILE,
    "etcd.yaml": "system: etcd\nsteps: [{ atMs: 0, fault: kill-host, on: active }]\n",
  });
  const run = "run any/kill-primary";
  for (const [line, message] of [
    ["list --system ./compose.yml", /--without shipper,tap\n[\s\S]*`!override`/],
    ["list --system ./compose.yml --without shipper", /tap shares .*\n.*--without tap/],
    ["list --system ./compose.yml --without shiper", /no service "shiper"/],
    [`list ${SYSTEM} --env-file none.env`, /none\.env/],
    [`${run} --system etcd --without a`, /--without is for a compose file/],
    [`${run} --env-file compose.yml`, /--env-file is for a compose file/],
    [`${run} ${SYSTEM} --level 2`, /does not support --level/],
    [`${run} --system ./adapter.mjs --level 3`, /does not support --level/],
    ["up --system etcd --level 2", /does not support --level/],
    ["limits --system etcd --level 3", /does not support --level/],
    ["run etcd.yaml --level 3", /without protection levels/],
  ] as const)
    t.match(await inProject(dir, line), { status: 4, err: message }, line);
});

await t.test("an env file's secrets are hidden, and a replay names it", { skip }, async (t) => {
  const cwd = t.testdir({ "compose.yml": FILE, "a,b.env": "API_TOKEN=swordfish\n" });
  const envFile = [join(cwd, "a,b.env")];
  const system = joinSystem({ files: "compose.yml", envFile, without: ["tap", "shipper"] });
  const { nodes, redact } = await readStack(system, cwd, process.env);
  t.match(nodes, [{ name: "cache" }, { name: "web", config: { command: ["run", "swordfish"] } }]);
  t.equal(redact("<swordfish>"), "<[secret]>");

  const flags = { system, workload: "redis://cache", out: ".faultline" } as RunFlags;
  const place = { cwd, env: process.env, packageRoot: process.cwd(), signal: AbortSignal.any([]) };
  const [runs] = (await readRequest(["any/kill-primary"], flags, place)).scenarios;
  const command = runs && replayCommand(runs.asked, runs.planFor(1), "run", cwd);
  t.match(command, /compose\.yml'? --env-file \S*a,b\.env'? --without shipper,tap /);
});

await t.test("a replay sets the variables of both files", { skip }, async (t) => {
  const cwd = t.testdir({
    "compose.yml": `services: { web: { image: web, expose: [80], command: "run \${MODE:-on}" } }`,
    "requests.http": "# @name write\nPOST http://web/{{id}}\nX-Key: {{$processEnv SHOP_TOKEN}}\n",
  });
  Object.assign(process.env, { MODE: "off", SHOP_TOKEN: "swordfish" });
  const flags = { system: "compose.yml", workload: "./requests.http", out: "." } as RunFlags;
  const place = { cwd, env: process.env, packageRoot: process.cwd(), signal: AbortSignal.any([]) };
  const [runs] = (await readRequest(["crash/web"], flags, place)).scenarios;
  const command = runs && replayCommand(runs.asked, runs.planFor(1), "run", cwd);
  t.match(command, /^MODE=off SHOP_TOKEN=\$\{SHOP_TOKEN\?\} \w/);
});

await t.test("every real bed runs a compose file in its own containers", { skip }, async (t) => {
  const cwd = t.testdir({ "compose.yml": FILE });
  const system = joinSystem({ files: "compose.yml", without: ["tap", "shipper"] });
  const place = { cwd, env: process.env, packageRoot: process.cwd(), signal: AbortSignal.any([]) };
  for (const bed of ["compose", "local", "containers"]) {
    const flags = { system, bed, workload: "redis://cache", out: ".faultline" } as RunFlags;
    for (const name of ["any/kill-primary", "crash/cache"]) {
      const [runs] = (await readRequest([name], flags, place)).scenarios;
      t.equal(runs?.planFor(1).bed, "containers", `${name} with --bed ${bed}`);
    }
  }
  const simulated = await inProject(cwd, `run crash/cache ${SYSTEM} --bed sim`);
  t.match(simulated, { status: 4, err: /does not run in bed sim/ });
});

await t.test("a link is listed, and may be named from either end", { skip }, async (t) => {
  const dir = t.testdir({ "compose.yml": FILE });
  const { out } = await inProject(dir, `list --json ${SYSTEM}`);
  const { faults, links } = JSON.parse(out) as Record<string, unknown>;
  t.same(links, ["cache>web/peer", "clients-a>cache/lan", "clients-a>web/lan"]);
  t.match(JSON.stringify(faults), /"delay-link".*"kill-host"/);
  t.match(JSON.stringify(faults), /"break-disk".*"cut-power".*"replace-host"/);
  t.notMatch(JSON.stringify(faults), /"(blank-disk|lose-flushes|crash-guest|kill-quorum)"/);

  const listed = (await inProject(dir, `list ${SYSTEM}`)).out;
  t.match(listed, /^Cells.*\n {2}restart\/cache +cache is restarted\n/);
  t.match(listed, /\n {2}delay\/web +web is 50 ms away\n {2}replace\/cache /);
  t.match(listed, /\n {2}reboot\/all .*\n[\s\S]*\n {2}full\/web .*\n\nFaults:/);
  t.notMatch(listed, /level2|Guests/);

  const stack = await readStack("compose.yml,--without=shipper,--without=tap", dir, process.env);
  const places = { topology: topologyOf(stack, {}), resolve: String };
  const sentBy = (on: string) => resolveLinks({ on, way: "out" }, places).links;
  t.same(sentBy("cache>web/peer"), [{ id: "cache>web/peer", direction: "forward" }]);
  t.same(sentBy("web>cache/peer"), [{ id: "cache>web/peer", direction: "backward" }]);
  t.throws(() => sentBy("web>db/peer"), /no link "web>db\/peer": use cache>web\/peer/);
});

await t.test("a proxy is not taken for the primary", { skip }, async (t) => {
  const dir = t.testdir({
    "compose.yml": `services:
  db: { image: "redis:7" }
  relay: { image: node }
  pool: { image: edoburu/pgbouncer }
  own: { image: example/store }
`,
  });
  const stack = await readStack("compose.yml", dir, process.env);
  const run = (options: Record<string, string>) => () =>
    validateRun(stack, { options, seed: 1, linkDelayMs: 0 }, { targets: ["active"] });
  t.throws(run({ client: "redis://relay" }), { message: /relay .* proxy/, hint: /primary=db/ });
  t.throws(run({ client: "postgres://pool" }), /pool seems to be a proxy/);
  t.doesNotThrow(run({ client: "redis://relay", primary: "db" }));
  t.doesNotThrow(run({ client: "redis://db" }));
  t.doesNotThrow(run({ client: "etcd://own" }));
});

await t.test("Compose reads back the file of a run", { skip }, async (t) => {
  const limits = `image: x
    ulimits: { core: 0, stack: { soft: 0, hard: 9 }, memlock: -1 }
    mem_limit: 512m
    memswap_limit: -1
    environment: { COMMIT: "12e4567", WALLET: "0x${"f".repeat(40)}" }`;
  const dir = t.testdir({
    "limits.yml": `services:\n  app:\n    ${limits}\n`,
    "ssh.yml": `services:\n  app:\n    ${limits}\n    build: { context: ., ssh: ["deploy=./key"] }\n`,
    "base.yml": `services:
  root: { build: ., scale: 0 }
  base: { build: { context: ., additional_contexts: { a: "service:root" } }, deploy: { replicas: 0 } }
  twin: { build: ., scale: 2 }
  unused: { image: x, privileged: true, scale: 0 }
  app: { build: { context: ., additional_contexts: { a: "service:base", b: "service:twin" } } }
`,
  });
  const readBack = async (file: string): Promise<string> => {
    const deployment = await readStack(file, dir, process.env);
    const names = { containerOf: (it: string) => `p-${it}`, holderOf: (it: string) => `p_${it}` };
    const project = { name: "p", folder: dir, deployment, ...names };
    const input = JSON.stringify(
      rewrite({ project, image: "h", token: "t", clients: [], copies: [] }),
    );
    const [program, ...words] = deployment.compose;
    return (await execa(program, [...words, "-p", "p", "-f", "-", "config"], { input })).stdout;
  };
  for (const file of ["limits.yml", "ssh.yml"]) {
    const text = await readBack(file);
    t.match(text, /COMMIT: "?12e4567"?\n.*WALLET: "?0xf{40}/, file);
    t.match(text, /memswap_limit: "-1"[\s\S]*core:\s+soft: 0\s+hard: 0[\s\S]*hard: 9/, file);
    t.equal(text.includes(join(dir, "key")), file === "ssh.yml");
  }
  t.match(await readBack("base.yml"), /service:twin-1[\s\S]* base:[\s\S]*scale: 0[\s\S]* root:/);
});

await t.test("a run's folder is one that a snap or a VM can see", async (t) => {
  const dir = t.testdir({ plain: {}, mac: { ".colima": {} }, snap: { bin: { docker: "" } } });
  const [plain = "", mac = "", snap] = ["plain", "mac", "snap/bin"].map((it) => join(dir, it));
  t.equal(folderOf("p", { HOME: plain, PATH: plain }), join(tmpdir(), "p"));
  t.equal(folderOf("p", { HOME: plain, PATH: [plain, snap].join(delimiter) }), join(plain, "p"));
  t.equal(folderOf("p", { HOME: mac }), join(mac, "p"));
});

await t.test("Podman is refused by name", { skip }, async (t) => {
  const compose = (await findComposeProgram(process.env)).join(" ");
  const script = (body: string) => ({ docker: `#!/bin/sh\n${body}\n` });
  const dir = t.testdir({
    "compose.yml": FILE,
    engine: script(`case $1 in
  version) echo "Server: Podman Engine";;
  compose) shift; PATH=\${PATH#*:}; exec ${compose} "$@";;
esac`),
    shim: script("echo 'Emulate Docker CLI using podman.' >&2; exit 125"),
  });
  const paths = { engine: `${delimiter}${process.env["PATH"]}`, shim: "" };
  for (const [name, rest] of Object.entries(paths)) {
    chmodSync(join(dir, name, "docker"), 0o755);
    const env = { ...process.env, PATH: join(dir, name) + rest };
    const args = `run any/kill-primary ${SYSTEM} --workload redis://cache`.split(" ");
    const { status, out, err } = await inShell(dir, (it) => runProgram(args, "0", { ...it, env }));
    t.match({ status, text: out + err }, { status: 3, text: /Podman is not supported/ }, name);
  }
});
