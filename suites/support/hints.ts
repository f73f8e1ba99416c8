/** Follows the flags that a refusal's hint names, as a user would. */

/** The flags that choose a subject, and that a hint names with a value to use. */
const NAMED =
  /(--(?:bed|guest|system|level|workload|site|without|option)) '?([\w./#:=,-]*\w)'?( --without [\w,-]+)?/g;

/** The line once for each such flag in the hint, with that flag set. */
export function linesAdvisedBy(line: string, err: string): readonly string[] {
  const hint = err
    .replaceAll(/\s+/g, " ")
    .split(/ hint: /)
    .slice(1)
    .join(" ");
  return [...hint.matchAll(NAMED)].flatMap(([, flag = "", value = "", more = ""]) => {
    if (value === "out" || !/^(\.\/|\w+=|[\w,]+$)/.test(value)) return [];
    const replaced = flag === "--guest" || flag === "--system" ? "--(?:guest|system)" : flag;
    return `${line.replaceAll(new RegExp(` ${replaced} \\S+`, "g"), "")} ${flag} ${value}${more}`;
  });
}
