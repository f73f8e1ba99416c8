/** The command that opens a store's own client in its container, logged in as `COUNT` would be. */
import type { StackNode } from "../../../harness/docker/file/deployment.ts";
import {
  imageNameOf,
  isTask,
  kindOf,
  protocolOf,
  wordsIn,
} from "../../../harness/docker/file/kinds.ts";

export interface StoreClient {
  /** For `sh -c`. It takes the login from the service's own variables, so no secret is printed. */
  readonly script: string;
  /** A first query. */
  readonly sample: string;
}

/** The shell's words for the first of these variables that the service sets, or for its file. */
type Setting = (...names: readonly string[]) => string | undefined;

interface Store {
  /** Matches the names of images that have this client. */
  readonly image: RegExp;
  /** The official image takes its password from one of these. */
  readonly passwords: readonly string[];
  readonly sample: string;
  script(setting: Setting): string;
}

const ROOT_PASSWORDS: readonly string[] = ["MARIADB_ROOT_PASSWORD", "MYSQL_ROOT_PASSWORD"];
const USER_PASSWORDS: readonly string[] = ["MARIADB_PASSWORD", "MYSQL_PASSWORD"];

function postgresScript(setting: Setting): string {
  const password = setting("POSTGRES_PASSWORD");
  const login = password === undefined ? "" : `export PGPASSWORD=${password}\n      `;
  const user = setting("POSTGRES_USER") ?? `"\${POSTGRES_USER:-postgres}"`;
  return `${login}psql -U ${user} ${setting("POSTGRES_DB") ?? '"$POSTGRES_DB"'}`;
}

/** If the environment does not give root's password, the application's user logs in. */
function mysqlScript(setting: Setting): string {
  const random = setting("MARIADB_RANDOM_ROOT_PASSWORD", "MYSQL_RANDOM_ROOT_PASSWORD");
  const ofRoot = random === undefined ? setting(...ROOT_PASSWORDS) : undefined;
  const user = ofRoot === undefined ? setting("MARIADB_USER", "MYSQL_USER") : undefined;
  const password = user === undefined ? ofRoot : setting(...USER_PASSWORDS);
  return `export MYSQL_PWD=${password ?? `"\${MARIADB_ROOT_PASSWORD:-$MYSQL_ROOT_PASSWORD}"`}
      $(command -v mariadb || echo mysql) -u ${user ?? "root"}`;
}

function mongoScript(setting: Setting): string {
  const user = setting("MONGO_INITDB_ROOT_USERNAME");
  const password = setting("MONGO_INITDB_ROOT_PASSWORD") ?? '""';
  return `$(command -v mongosh || echo mongo)${user === undefined ? "" : ` -u ${user} -p ${password}`}`;
}

const STORES: Readonly<Record<string, Store>> = {
  postgres: {
    image: wordsIn(
      "postgres(ql)?(?!-meta) postgis timescale(db)? pgvector? pgautoupgrade paradedb citus",
    ),
    passwords: ["POSTGRES_PASSWORD", "POSTGRES_HOST_AUTH_METHOD"],
    sample: "SELECT now();",
    script: postgresScript,
  },
  mongo: {
    image: wordsIn("mongo(db)?"),
    passwords: ["MONGO_INITDB_ROOT_PASSWORD"],
    sample: "show dbs",
    script: mongoScript,
  },
  mysql: {
    image: wordsIn("mysql mariadb"),
    passwords: [...ROOT_PASSWORDS, ...USER_PASSWORDS],
    sample: "SHOW DATABASES;",
    script: mysqlScript,
  },
  redis: { image: wordsIn("redis"), passwords: [], sample: "DBSIZE", script: () => "redis-cli" },
};

function settingOf({ config: { environment } }: StackNode): Setting {
  return (...names) =>
    names.flatMap((name) => {
      if (environment[name]) return `"$${name}"`;
      return environment[`${name}_FILE`] ? `"$(cat "$${name}_FILE")"` : [];
    })[0];
}

/** Undefined if the node is no store with a known client. */
export function clientOf(node: StackNode): StoreClient | undefined {
  const kind = kindOf(node);
  if (isTask(node) || (kind !== "store" && kind !== "app")) return undefined;
  const setting = settingOf(node);
  const stores = Object.values(STORES);
  // An application may have the same variables, for its own login.
  const isStore = kind === "store" || /(^|[-_])(db|database)$/i.test(node.service);
  const store =
    STORES[protocolOf(node) ?? ""] ??
    stores.find(({ image }) => image.test(imageNameOf(node))) ??
    stores.find(({ passwords }) => isStore && setting(...passwords) !== undefined);
  return store && { script: store.script(setting), sample: store.sample };
}
