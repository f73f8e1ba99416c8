/** One MariaDB server without Galera. Its user root has no password. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir, userInfo } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { execa } from "execa";
import { pathOf } from "../../harness/servers/adapter/programs.ts";
import { galera } from "../../harness/servers/built-in/galera/galera.ts";
import type { Address } from "../../harness/workload/contract.ts";

/** Outside the clusters' ranges. */
const AT = { address: "127.251.0.2", port: 7_436 };

export async function withPlainMariadb(
  use: (at: Address, log: string[]) => Promise<void>,
): Promise<void> {
  const cwd = mkdtempSync(join(tmpdir(), "faultline-plain-"));
  const options = { cwd, env: { PATH: pathOf(galera, process.env) }, extendEnv: false };
  const common = [
    ...["--no-defaults", `--datadir=${cwd}/data`, `--user=${userInfo().username}`],
    ...["--skip-name-resolve", "--innodb-log-file-size=16M", "--innodb-flush-log-at-trx-commit=0"],
  ];
  const install = 'mariadb-install-db "$@" --basedir="$(dirname "$(command -v mariadbd)")/.."';
  const root = ["--auth-root-authentication-method=normal", "--skip-test-db"];
  try {
    await execa("sh", ["-c", install, "sh", ...common, ...root], options);
    const listen = [`--bind-address=${AT.address}`, `--port=${AT.port}`, `--socket=${cwd}/socket`];
    const server = execa("mariadbd", [...common, ...listen], { ...options, reject: false });
    const log: string[] = [];
    try {
      await new Promise<void>((resolve, reject) => {
        createInterface(server.stderr).on("line", (line) => {
          log.push(line);
          if (line.includes("ready for connections")) resolve();
        });
        void server.then(({ stderr }) => reject(new Error(`mariadbd exited: ${stderr}`)));
      });
      await use(AT, log);
    } finally {
      server.kill("SIGKILL");
      await server;
    }
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}
