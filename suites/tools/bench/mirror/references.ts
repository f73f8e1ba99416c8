/** PostgreSQL without Faultline's hosts, set up as the guest is. Needs root and nbdkit. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chownSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Duplex } from "node:stream";
import { execa } from "execa";
import { findProxy } from "../../../../harness/bed/proxy/find-proxy.ts";
import { spawnProxy } from "../../../../harness/bed/proxy/proxy-server.ts";
import { sandboxCommand } from "../../../../node/block/sandbox-script.ts";
import { line } from "../../../../node/block/shell.ts";
import { untilReady } from "../../../../node/native/readiness.ts";
import type { Endpoint } from "../../../../node/ports/process-file.ts";
import { serverFile } from "../../../support/plain-postgres.ts";

export interface Server {
  readonly at: Endpoint;
  close(): Promise<unknown>;
}

const NOBODY = 65_534;
const IMAGE_BYTES = 4 * 2 ** 30;

const PROXY_API = { address: "127.251.0.7", port: 7_400 };

export interface Toxiproxy {
  /** Opens a link without delay, and returns its address. */
  linkTo(upstream: Endpoint): Promise<Endpoint>;
  close(): Promise<unknown>;
}

export async function startToxiproxy(): Promise<Toxiproxy> {
  const { env } = process;
  const trash = mkdtempSync(join(tmpdir(), "faultline-proxy-"));
  const options = { api: PROXY_API, logFile: join(trash, "log"), trash, env };
  const proxy = await spawnProxy(await findProxy({ env }), options);
  await proxy.ready();
  let { port } = PROXY_API;
  return {
    async linkTo(upstream) {
      port += 1;
      const listen = { ...PROXY_API, port };
      await proxy.links.create([{ name: `link-${port}`, listen, upstream, delayMs: 0 }]);
      return listen;
    },
    async close() {
      await proxy.stop();
      rmSync(trash, { recursive: true, force: true });
    },
  };
}

/**
 * A primary that waits for one synchronous standby, both on this machine's file system.
 * @param proxy carries the clients and the replication
 */
export async function startWithStandby(proxy?: Toxiproxy): Promise<Server> {
  const primary = serverFile(proxy === undefined ? "127.251.0.2" : "127.251.0.5");
  const standby = serverFile(proxy === undefined ? "127.251.0.3" : "127.251.0.6");
  const at = (await proxy?.linkTo(primary.listen)) ?? primary.listen;
  const cwd = mkdtempSync(join(tmpdir(), "faultline-standby-"));
  chownSync(cwd, NOBODY, NOBODY);
  const options = { cwd, env: { PATH: primary.path }, extendEnv: false, uid: NOBODY, gid: NOBODY };
  const shell = (script: string) => execa("sh", ["-ec", script], options);
  const source = `host=${at.address} port=${at.port} user=admin`;
  await shell(`mkdir -m 700 primary; cd primary; ${line(primary.install ?? [])}
    echo "host replication admin 127.0.0.0/8 trust" >>pg_hba.conf
    echo "wal_keep_size = 512MB" >>postgresql.conf
    cp -a . ../standby; touch ../standby/standby.signal`);
  const servers = [
    shell(`cd primary; exec ${line([...primary.command, "-c", "synchronous_standby_names=*"])}`),
    shell(`cd standby; exec ${line([...standby.command, "-c", `primary_conninfo=${source}`])}`),
  ];
  const ended = Promise.allSettled(servers);
  await untilReady(primary, AbortSignal.timeout(primary.startMs));
  return {
    at,
    async close() {
      for (const server of servers) server.kill("SIGINT");
      await ended;
      rmSync(cwd, { recursive: true });
    },
  };
}

/** The guest's own sandbox, with nbdkit and one file in place of the hosts. */
export async function startOnNbdkit(): Promise<Server> {
  await execa("nbdkit", ["--version"]);
  const file = serverFile("127.251.0.4");
  const folder = mkdtempSync(join(tmpdir(), "faultline-nbdkit-"));
  const image = join(folder, "image");
  writeFileSync(image, "");
  truncateSync(image, IMAGE_BYTES);
  const [program, ...args] = sandboxCommand({ ...file, isRoot: true, isBlank: true });
  const env = { PATH: file.path };
  const sandbox = spawn(program, args, {
    env,
    stdio: ["pipe", "ignore", "ignore", "pipe", "pipe"],
  });
  const device = sandbox.stdio[3] as Duplex;
  const nbdkit = spawn("nbdkit", ["-s", "file", image], { stdio: [device, device, "ignore"] });
  device.destroy();
  const ended = once(sandbox, "exit");
  await untilReady(file, AbortSignal.timeout(file.startMs));
  return {
    at: file.listen,
    async close() {
      nbdkit.kill("SIGKILL");
      sandbox.stdin?.destroy();
      await ended;
      rmSync(folder, { recursive: true });
    },
  };
}
