/** Markdown for the generated parts of the manual. */

const BEGIN = "<!-- made by: npm run docs -->";
const END = "<!-- end -->";

export const code = (text: string): string => `\`${text}\``;

/** Starts with a capital and ends with a full stop. */
export function sentence(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1).replace(/\.?$/, ".");
}

export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll("|", "\\|").replaceAll(/\s+/g, " ")).join(" | ")} |`;
  return [line(head), `|${"---|".repeat(head.length)}`, ...rows.map(line)].join("\n");
}

export const fenced = (language: string, text: string): string =>
  `\`\`\`${language}\n${text.trimEnd()}\n\`\`\``;

/** Joins the blocks that are not empty. */
export const blocks = (...parts: readonly string[]): string =>
  parts.filter((part) => part !== "").join("\n\n");

/** Replaces the text between a page's markers. @throws Error for a page without them */
export function withGenerated(page: string, text: string): string {
  const [before, rest] = page.split(BEGIN);
  const after = rest?.split(END)[1];
  if (before === undefined || after === undefined) throw new Error(`no "${BEGIN}" and "${END}"`);
  return `${before}${BEGIN}\n${text}\n${END}${after}`;
}
