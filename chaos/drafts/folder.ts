/**
 * Writes the folder of request files. The first line of each draft has a checksum of the rest, so a
 * later `init` replaces only what the user has not edited.
 */
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { appendFileSync, lstatSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import type * as Jsonc from "jsonc-parser";
import { makeFolder } from "../../harness/record/make-folder.ts";
import { isFields } from "../../harness/record/parse.ts";
import { MIB, readTextSync, reasonOf } from "../../harness/support/input/text-file.ts";
import { readOrEmpty } from "../../harness/support/read-or-empty.ts";
import { UsageError } from "../../harness/support/usage-error.ts";
import { isWriteFile, SETUP_FILE } from "../../harness/workload/requests/syntax/file.ts";
import type { Draft, Drafts } from "./drafts.ts";
import { SAMPLE_IMAGE } from "./render.ts";

export const REQUESTS_FOLDER = "requests";
export const PRIVATE_FILE = "http-client.private.env.json";
/** A run takes no file that ends like this. */
export const UNPROVEN = ".unproven";
const ENVIRONMENT = "local";
/** One grey pixel. */
const PNG =
  "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAAAAAA6fptVAAAACklEQVR4nGNoAAAAggCBd81ytgAAAABJRU5ErkJggg==";

const load = createRequire(import.meta.url);

/** The text below its first line, which depends on it. */
export function stamped(text: string): string {
  const checksum = createHash("sha256").update(text).digest("hex").slice(0, 8);
  return `# Drafted by faultline init (${checksum}). It keeps the file once you edit it.\n${text}`;
}

function exists(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false }) !== undefined;
}

/** Whether something is there that `init` did not write as it is. Git may have changed line ends. */
export function isEdited(path: string): boolean {
  if (!exists(path)) return false;
  const text = lstatSync(path).isFile() ? readOrEmpty(path).replaceAll("\r\n", "\n") : "";
  return text !== stamped(text.slice(text.indexOf("\n") + 1));
}

/** Does nothing if the user has edited the file. @throws UsageError */
export function writeDraft(path: string, text: string): void {
  if (!isEdited(path)) replace(path, stamped(text), 0o666);
}

/** The same. */
export function removeDraft(path: string): void {
  if (!isEdited(path)) writing(path, () => rmSync(path, { force: true }));
}

function replace(path: string, content: string | Buffer, mode: number): void {
  const partial = `${path}.${process.pid}`;
  writing(path, () => {
    writeFileSync(partial, content, { flag: "wx", mode });
    renameSync(partial, path);
  });
}

function writing(path: string, act: () => void): void {
  try {
    act();
  } catch (error: unknown) {
    throw new UsageError(`cannot write ${path}: ${reasonOf(error)}`, "Make its folder writable.");
  }
}

/**
 * Writes what all drafts share.
 * @throws UsageError
 */
export function prepareFolder(folder: string, { setup, hasLogin, drafts, secrets }: Drafts): void {
  const setupPath = join(folder, SETUP_FILE);
  if (exists(folder) && !lstatSync(folder).isDirectory())
    throw new UsageError(`${folder} exists, and is no folder`, "Move it away.");
  if (exists(folder) && !exists(setupPath) && readdirSync(folder).some(isWriteFile))
    throw new UsageError(
      `${folder} has request files, which a new ${SETUP_FILE} would change`,
      "Move the folder away, and add your files to the new one afterwards.",
    );
  makeFolder(folder);
  if (secrets.size > 0) addSecrets(folder, secrets);
  // The files of an earlier recording were proven with its login.
  const isInUse = readdirSync(folder).some(isWriteFile);
  const hadLogin = /^### setup_login\r?$/m.test(readOrEmpty(setupPath));
  if (!hadLogin || (hasLogin && !isInUse)) writeDraft(setupPath, setup);
  const image = join(folder, SAMPLE_IMAGE);
  const texts = [setup, ...drafts.flatMap((draft) => draft.texts)];
  if (texts.some((text) => text.includes(`< ./${SAMPLE_IMAGE}`)) && !exists(image))
    replace(image, Buffer.from(PNG, "base64"), 0o666);
}

// Loaded from node_modules, since its UMD module does not work inside a bundle.
const jsonc = (): typeof Jsonc => load("jsonc-parser") as typeof Jsonc;

/** The values of the private file, by their variable. `prepareFolder` refuses a file that is wrong. */
export function secretsIn(folder: string): Drafts["secrets"] {
  const all: unknown = jsonc().parse(readOrEmpty(join(folder, PRIVATE_FILE)));
  const known = isFields(all) && isFields(all[ENVIRONMENT]) ? all[ENVIRONMENT] : {};
  return new Map(Object.entries(known).map(([name, value]) => [name, String(value)]));
}

/** The line by which a later `init` knows a file's kind of write. */
export function headingOf({ label }: Pick<Draft, "label">): string {
  return `# Kind: ${label}\n`;
}

/** Renames the drafts whose name a file of another kind has. */
export function withFreeNames(drafts: readonly Draft[], folder: string): readonly Draft[] {
  const taken = new Set<string>();
  return drafts.map((draft) => {
    const isOfOther = (name: string): boolean => {
      const path = join(folder, `${name}.http`);
      return exists(path) && !readOrEmpty(path).replaceAll("\r", "").includes(headingOf(draft));
    };
    let name = draft.name;
    for (let count = 2; taken.has(name) || isOfOther(name); count += 1)
      name = `${draft.name}-${count}`;
    taken.add(name);
    return { ...draft, name };
  });
}

/** A variable that the file has already keeps its value, which the user may have corrected. */
function addSecrets(folder: string, secrets: Drafts["secrets"]): void {
  const { applyEdits, modify, parse } = jsonc();
  const path = join(folder, PRIVATE_FILE);
  const ignores = join(folder, ".gitignore");
  const link = [path, ignores].find((file) => exists(file) && !lstatSync(file).isFile());
  if (link !== undefined) throw new UsageError(`${link} is no plain file`, "Move it away.");
  if (spawnSync("git", ["ls-files", "--error-unmatch", PRIVATE_FILE], { cwd: folder }).status === 0)
    throw new UsageError(`Git tracks ${path}, which gets passwords`, "Run git rm --cached on it.");
  const before = exists(path) ? readTextSync(path, { maxBytes: MIB }) : "{}\n";
  const errors: Jsonc.ParseError[] = [];
  const all: unknown = parse(before, errors, { allowTrailingComma: true });
  const known = isFields(all) ? (all[ENVIRONMENT] ?? {}) : undefined;
  if (errors.length > 0 || !isFields(known))
    throw new UsageError(`${path} is not a JSON object of environments`, "Correct that file.");
  // The pattern also covers the file while it is being replaced.
  const pattern = `${PRIVATE_FILE}*`;
  const ignored = readOrEmpty(ignores);
  if (!ignored.split(/\r?\n/).includes(pattern))
    writing(ignores, () =>
      appendFileSync(ignores, `${/[^\n]$/.test(ignored) ? "\n" : ""}${pattern}\n`),
    );
  let text = before;
  for (const [name, value] of secrets)
    if (!Object.hasOwn(known, name))
      text = applyEdits(text, modify(text, [ENVIRONMENT, name], value, {}));
  if (text !== before) replace(path, text, 0o600);
}
