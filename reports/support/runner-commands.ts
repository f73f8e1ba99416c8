/**
 * Keeps a CI runner from reading output as a command. It works on the final output, since wrapping
 * can move a quoted reply or log line to the start of a line.
 */

/** Each matches the last character of a marker. */
const MARKERS = [
  // GitHub's `::error::`. One pair of colons alone is no command, and starts an IPv6 address.
  /:(?<=::)(?<=^(?:[^\S\r\n]|\x85)*::[^\r\n]*::)/,
  // GitHub's and Azure's `##[error]`, Azure's `##vso[` and TeamCity's `##teamcity[`.
  /\[(?<=##(?:vso|teamcity)?\[)/,
  // GitLab's sections.
  /:(?<=section_(?:start|end):)/,
];
const MARKER_END = new RegExp(MARKERS.map(({ source }) => source).join("|"), "gim");

/**
 * Returns a filter for one stream, whose pieces may end inside a marker. It writes the marker's last
 * character as an escape, which leaves the value of a JSON string unchanged.
 */
export function runnerCommandFilter(): (piece: string) => string {
  let unfinishedLine = "";
  return (piece) => {
    const text = unfinishedLine + piece;
    const start = unfinishedLine.length;
    unfinishedLine = text.slice(Math.max(text.lastIndexOf("\n"), text.lastIndexOf("\r")) + 1);
    const escaped = (last: string, index: number): string =>
      index < start ? last : `\\u00${last.charCodeAt(0).toString(16)}`;
    return text.replace(MARKER_END, escaped).slice(start);
  };
}
