/** Named sections of the measurement pages. Text outside the sections is never changed. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";

const INDEX = "docs/measurements.md";
const PAGES = "docs/measurements";

const marked = (name: string, body: string): string =>
  `<!-- begin ${name} -->\n${body}\n<!-- end ${name} -->`;
const pattern = (name: string): RegExp => new RegExp(marked(name, "(.*?)"), "s");

/** Replaces a section in place. A new section goes at the end. */
export function withSection(page: string, name: string, body: string): string {
  const section = marked(name, body);
  if (pattern(name).test(page)) return page.replace(pattern(name), () => section);
  return `${page.trimEnd()}\n\n${section}\n`;
}

/** The page that has the section's markers. A section without any goes on the index page. */
const pageOf = (name: string): string =>
  readdirSync(PAGES)
    .map((file) => `${PAGES}/${file}`)
    .find((page) => pattern(name).test(readFileSync(page, "utf8"))) ?? INDEX;

/** Returns an empty string if the section does not exist. */
export function readSection(name: string): string {
  return pattern(name).exec(readFileSync(pageOf(name), "utf8"))?.[1] ?? "";
}

export function writeSection(name: string, body: string): void {
  const page = pageOf(name);
  writeFileSync(page, withSection(readFileSync(page, "utf8"), name, body));
}
