/** A PostgreSQL server with default settings, for `COUNT`. */
import { dirname, join } from "node:path";
import { execa } from "execa";
import { counterOf, type Owner, PASSWORD, scratchFolder, startServer } from "./counted-stores.ts";
import { serverFile } from "./plain-postgres.ts";

const NOBODY = 65_534;
export const USER = "shop keeper";

export const find = async (program: string, PATH: string) =>
  (await execa("/bin/sh", ["-c", `command -v ${program}`], { env: { PATH } })).stdout;

export async function startPostgres(owner: Owner) {
  const folder = scratchFolder(owner);
  const PGDATA = join(folder, "data");
  const PATH = serverFile().path;
  const user = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : {};
  const options = { cwd: folder, env: { PATH, PGDATA }, ...user };
  const login = ["-U", USER, "--pwfile=secret", "--auth=scram-sha-256"];
  await execa("initdb", [...login, "--no-locale", "--no-sync", "-EUTF8"], options);
  const server = ["postgres", "-h", "", "-p", "5544", "-k", folder, "-F"];
  const start = () =>
    startServer(owner, server, /ready to accept/, { ...options, killSignal: "SIGQUIT" });
  const stop = await start();
  const psql = await find("psql", `${dirname(await find("initdb", PATH))}:${PATH}`);
  const env = { PGHOST: folder, PGPORT: "5544", PGUSER: USER, PGPASSWORD: PASSWORD };
  const run = (database: string, input: string) =>
    execa(psql, ["-Xv", "ON_ERROR_STOP=1"], { env: { ...env, PGDATABASE: database }, input });
  const settings = { PGDATA, PGHOST: "db", POSTGRES_USER: USER };
  const counter = (own: NodeJS.ProcessEnv) => counterOf(folder, [psql], { ...settings, ...own });
  return { folder, start, stop, run, counter };
}
