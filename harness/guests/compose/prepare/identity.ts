/** Resolves a service's `user` in its image, by Docker's rules. */
import type { Launch } from "../manifest/manifest.ts";

export interface Identity {
  readonly uid: number;
  readonly gid: number;
  /** With `gid`. */
  readonly groups: readonly number[];
  readonly home: string;
}

/** The texts of the image's /etc/passwd and /etc/group. Empty if it has none. */
export interface Accounts {
  readonly passwd: string;
  readonly group: string;
}

type Row = readonly string[];

function rowsOf(text: string): readonly Row[] {
  return text.split("\n").map((line) => line.split(":"));
}

function idOf(word: string, rows: readonly Row[], noun: string): number {
  const id = /^\d+$/.test(word) ? word : rows.find(([name]) => name === word)?.[2];
  if (id === undefined) throw new Error(`the image has no ${noun} ${word}`);
  return Number(id);
}

/** @throws Error for a name that the image does not have */
export function identityOf(
  launch: Pick<Launch, "user" | "addedGroups">,
  accounts: Accounts,
): Identity {
  const users = rowsOf(accounts.passwd);
  const groups = rowsOf(accounts.group);
  const [user, group = ""] = launch.user.split(":");
  const uid = idOf(user || "0", users, "user");
  const [name, , , primary = "0", , home = "/"] =
    users.find(([, , id]) => id === String(uid)) ?? [];
  const gid = idOf(group || primary, groups, "group");
  const joined = groups
    .filter(
      ([, , , members = ""]) =>
        group === "" && name !== undefined && members.split(",").includes(name),
    )
    .map(([, , id]) => Number(id));
  const added = launch.addedGroups.map((word) => idOf(word, groups, "group"));
  return { uid, gid, groups: [...new Set([gid, ...joined, ...added])], home };
}
