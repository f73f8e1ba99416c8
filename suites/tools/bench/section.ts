/** Named sections of the measurement pages. Text outside the sections is never changed. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";

const PAGES = "docs/internals/measurements";

const begin = (name: string): string => `<!-- begin ${name} -->`;
const end = (name: string): string => `<!-- end ${name} -->`;
const pattern = (name: string): RegExp => new RegExp(`${begin(name)}(.*?)${end(name)}`, "s");

/** Replaces the text between a section's markers, which may be empty. */
export function withSection(page: string, name: string, body: string): string {
  return page.replace(pattern(name), () => `${begin(name)}\n${body}\n${end(name)}`);
}

/** @throws Error if no page has the section's markers */
function pageOf(name: string): string {
  const page = readdirSync(PAGES)
    .map((file) => `${PAGES}/${file}`)
    .find((path) => pattern(name).test(readFileSync(path, "utf8")));
  if (page === undefined) throw new Error(`no page in ${PAGES} has ${begin(name)}`);
  return page;
}

export function readSection(name: string): string {
  return (
    pattern(name)
      .exec(readFileSync(pageOf(name), "utf8"))?.[1]
      ?.trim() ?? ""
  );
}

/** Nobody can reproduce a figure from uncommitted code, so such a section is not written. */
export function writeSection(name: string, body: string): void {
  const page = pageOf(name);
  if (body.includes("-dirty")) {
    process.stderr.write(`${name}: ${page} is unchanged, because the code is not committed\n`);
    return;
  }
  writeFileSync(page, withSection(readFileSync(page, "utf8"), name, body));
}
