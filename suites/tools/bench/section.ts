/** Named sections of the page of measurements. Text outside the sections is never changed. */
import { readFileSync, writeFileSync } from "node:fs";

const PAGE = "docs/internals/measurements.md";

const begin = (name: string): string => `<!-- begin ${name} -->`;
const end = (name: string): string => `<!-- end ${name} -->`;
const pattern = (name: string): RegExp => new RegExp(`${begin(name)}(.*?)${end(name)}`, "s");

/** Replaces the text between a section's markers, which may be empty. */
export function withSection(page: string, name: string, body: string): string {
  return page.replace(pattern(name), () => `${begin(name)}\n${body}\n${end(name)}`);
}

/** @throws Error if the page lacks the section's markers */
function pageWith(name: string): string {
  const page = readFileSync(PAGE, "utf8");
  if (!pattern(name).test(page)) throw new Error(`${PAGE} has no ${begin(name)}`);
  return page;
}

export function readSection(name: string): string {
  return pattern(name).exec(pageWith(name))?.[1]?.trim() ?? "";
}

/** Nobody can reproduce a figure from uncommitted code, so such a section is not written. */
export function writeSection(name: string, body: string): void {
  const page = pageWith(name);
  if (body.includes("-dirty")) {
    process.stderr.write(`${name}: ${PAGE} is unchanged, because the code is not committed\n`);
    return;
  }
  writeFileSync(PAGE, withSection(page, name, body));
}
