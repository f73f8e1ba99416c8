/**
 * The CLI starts a live cluster, injects and heals faults, inspects it and stops it. Requests
 * without the cluster's secret are refused, and nothing is left behind. Each command runs as its
 * own process, against real hosts.
 */
import { mkdirSync, readdirSync, readFileSync, rmdirSync, statSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { drawAgain, renderCluster, statusLines } from "../../../chaos/cli/cluster/cluster-text.ts";
import type { ClusterFile } from "../../../chaos/uses/cluster/control/cluster-file.ts";
import { type ClusterStatus, SECRET_HEADER } from "../../../chaos/uses/cluster/control/control.ts";
import { listeningIn } from "../../../harness/bed/local/leftovers.ts";
import { eventually, openClient } from "../local/echo.ts";
import { BOTH_DUPLEX, FOLDER, isGone, isThere, json, start, until, up } from "./by-hand.ts";

await t.test("without a cluster every command says how to start one", async (t) => {
  for (const args of [["status"], ["heal"], ["down"], ["fault", "kill-host"], ["audit"]]) {
    const { exitCode, stderr } = await start(...args);
    t.equal(exitCode, 3, args.join(" "));
    t.match(stderr, /\[NO_CLUSTER\]: no cluster runs\nhint: .*faultline up/);
  }
  const { stdout } = await start("fault", "list");
  t.match(
    stdout,
    /delay-link[^$]*?\n +--on --channels --way --latency --jitter --bandwidth --loss\n/,
    "the list needs none",
  );
  t.ok(
    stdout.split("\n").every((line) => line.length <= 80),
    "80 columns",
  );
  t.match(stdout, /--on --how --slow --replace --restart/);
});

await t.test("commands inject and heal faults, audit and stop the cluster", async (t) => {
  const { running, cluster } = await up(t, "demo");
  t.equal(statSync(join(FOLDER, "demo.json")).mode & 0o777, 0o600);
  const [at] = cluster.clients;
  const client = await openClient({ address: at?.address ?? "", port: at?.port ?? 0 });
  t.teardown(() => client.close());
  client.send("SET by hand\r\n");
  t.ok(await eventually(() => client.received() === "+OK\r\n"), "the VM serves clients");

  const cut = await json("fault", "blackhole-link", "--on", "a>b/alink0", "--for", "300ms");
  t.match(cut, { id: 1, state: "active", forMs: 300 });
  // On a busy machine the VM may have moved, so either host can be active.
  const killed = await json("fault", "kill-host", "--on", "active");
  t.match(killed, { id: 2, target: /^[ab]$/ });
  await until(t, "the other host goes on", /"sole"/);
  const hosts = (await json("status"))["hosts"] as readonly { host: string; alive: boolean }[];
  t.same(
    hosts.flatMap(({ host, alive }) => (alive ? [] : [host])),
    [killed["target"]],
  );
  const healed = await json("heal");
  t.match(healed, { healed: [{ id: 2, state: "healed", proof: { hasBitten: true } }] });
  await until(t, "the killed one is back", BOTH_DUPLEX);
  t.match(await json("status"), {
    faults: [{ id: 1, state: "healed", proof: { hasBitten: true } }, {}],
  });
  t.match(await json("audit"), { verdict: "pass" });
  await until(t, "it goes on after the audit", BOTH_DUPLEX);
  await recoversFromExits(t, cluster);
  const refused = await start("resolve", "--keep", "a");
  t.equal(refused.exitCode, 1, "there is no split brain to resolve");
  t.match(refused.stdout, /refused[^$]*`npx --no-install faultline status`/);
  t.match((await start("logs", "a")).stdout, /"derived":"duplex"/);

  for (const [args, why] of [
    [["fault", "nonsense"], /there is no fault "nonsense"/],
    [["fault", "kill-host"], /kill-host: on: is missing/],
    [["fault", "kill-host", "--on", "z"], /there is no process "z"/],
    [["fault", "kill-host", "--on", "a", "--way", "out"], /kill-host: way/],
    [["heal", "99"], /no fault has the number 99/],
  ] as const) {
    const { exitCode, stderr } = await start(...args);
    t.equal(exitCode, 4, args.join(" "));
    t.match(stderr, why);
  }
  const again = await start("up", "--cluster", "demo");
  t.equal(again.exitCode, 3);
  t.match(again.stderr, /\[CLUSTER_EXISTS\]/);

  await refusesUnauthorized(t, cluster);
  t.match((await start("down")).stdout, /has ended/);
  const { exitCode, stdout } = await running;
  t.equal(exitCode, 0);
  t.match(stdout, /break it +npx --no-install faultline fault kill-host --on active/);
  t.notOk(stdout.includes("\u001b"), "no escape without a terminal");
  isGone(t, cluster);
  for (const name of ["a.log", "events.ndjson"]) {
    t.notMatch(
      readFileSync(join(cluster.runDir, name), "utf8"),
      cluster.secret,
      `${name}: no secret`,
    );
  }
});

await t.test("killing `faultline up` leaves no secret, port or file", async (t) => {
  const { running, cluster } = await up(t, "killed");
  running.kill("SIGKILL");
  await running;
  const isOver = (): boolean => !isThere("killed") && listeningIn(cluster.number).length === 0;
  t.ok(await eventually(isOver), "within 2 s");
  t.match((await start("status")).stderr, /no cluster runs/);
  t.same(readdirSync(FOLDER), [], "the next command removes the link to it");
});

await t.test("commands that up prints find its cluster, and its status fits any terminal", (t) => {
  const status: ClusterStatus = {
    ...{ name: "demo", level: 2, vm: "vm1", proxy: "toxiproxy", now: 0, runDir: "", faults: [] },
    hosts: ["a", "b"].map((host) => {
      return {
        host,
        alive: true,
        derived: "duplex",
        right: "open",
        runs: host === "a",
        suspended: false,
      };
    }),
    others: [{ name: "q1", alive: true }],
    clients: [{ site: "s1", address: "127.0.0.1", port: 6379 }],
  };
  const screen = { width: 80, colour: false, isTty: true };
  const text = renderCluster(status, { runDir: "r", place: { out: "my runs" } }, screen);
  const commands = text.match(/npx --no-install faultline .*/g) ?? [];
  t.ok(commands.length >= 6, text);
  for (const command of commands) t.match(command, / --out 'my runs'$/);
  t.notMatch(renderCluster(status, { runDir: "r", place: {} }, screen), /--out/);
  const lines = statusLines(status, screen);
  const rows = shownBy(drawAgain(lines, 0) + drawAgain(lines, lines.length), 30);
  t.equal(rows.length, lines.length, "no line of the first drawing is left");
  t.end();
});

/** The final rows of a terminal this wide. Emulates only the escapes that the status uses. */
function shownBy(text: string, columns: number): readonly string[] {
  const rows: string[] = [];
  let [row, wraps] = [0, true];
  const visible = text.replaceAll("\u001b", "^");
  for (const [piece] of visible.matchAll(/\^\[\??\d*[A-Za-z]|\n|[^\n^]+/g)) {
    if (piece === "^[?7l" || piece === "^[?7h") wraps = piece.endsWith("h");
    else if (piece === "^[J") rows.length = row;
    else if (piece.startsWith("^")) row -= Number(/\d+/.exec(piece)?.[0]);
    else if (piece === "\n") row += 1;
    else {
      rows[row] = piece.slice(0, columns);
      for (let at = columns; wraps && at < piece.length; at += columns) {
        row += 1;
        rows[row] = piece.slice(at, at + columns);
      }
    }
  }
  return rows;
}

/** The quorum store cannot be written, as on a full disk; then a host is killed from outside. */
async function recoversFromExits(t: Test, { runDir }: ClusterFile): Promise<void> {
  const draft = join(runDir, "disks/q1.store.new");
  mkdirSync(draft);
  const started = readFileSync(join(runDir, "a.log"), "utf8").matchAll(/"pid":(\d+)/g);
  process.kill(Number([...started].at(-1)?.[1]), "SIGKILL");
  await until(t, "both exits are explained", /a ended with SIGKILL.*q1 ended with .*EISDIR/);
  const { stdout } = await start("status");
  t.match(stdout, /ALERT process-down[^$]*`npx --no-install faultline heal`/);
  rmdirSync(draft);
  await until(t, "the quorum service starts again by itself, and grants", /"sole"/);
  t.match((await start("heal")).stdout, /exit of a: healed/);
  await until(t, "heal starts the host", BOTH_DUPLEX);
}

async function refusesUnauthorized(t: Test, { control, secret }: ClusterFile): Promise<void> {
  const url = `http://${control.address}:${control.port}/`;
  const body = JSON.stringify({ op: "down" });
  const statusOf = async (headers: Record<string, string>, text = body): Promise<number> =>
    (await fetch(url, { method: "POST", headers, body: text })).status;
  t.equal(await statusOf({}), 403, "no secret");
  t.equal(await statusOf({ [SECRET_HEADER]: "0".repeat(32) }), 403, "a wrong one");
  t.equal(await statusOf({ [SECRET_HEADER]: secret, origin: "http://evil" }), 403, "a page");
  t.equal(await statusOf({ [SECRET_HEADER]: secret }, "x".repeat(50_000)), 413, "too long");
  const silent = await openClient(control);
  t.ok(await eventually(() => silent.state() !== "open", 5_000), "a silent one is let go");
  await until(t, "none of it did anything", BOTH_DUPLEX);
}
