/** Named sections of docs/measurements.md. Text outside the sections is never changed. */
import { readFileSync, writeFileSync } from "node:fs";

const FILE = "docs/measurements.md";

const marked = (name: string, body: string): string =>
  `<!-- begin ${name} -->\n${body}\n<!-- end ${name} -->`;
const pattern = (name: string): RegExp => new RegExp(marked(name, "(.*?)"), "s");

/** Replaces a section in place. A new section goes at the end. */
export function withSection(page: string, name: string, body: string): string {
  const section = marked(name, body);
  if (pattern(name).test(page)) return page.replace(pattern(name), () => section);
  return `${page.trimEnd()}\n\n${section}\n`;
}

/** Returns an empty string if the section does not exist. */
export function readSection(name: string): string {
  return pattern(name).exec(readFileSync(FILE, "utf8"))?.[1] ?? "";
}

export function writeSection(name: string, body: string): void {
  writeFileSync(FILE, withSection(readFileSync(FILE, "utf8"), name, body));
}
