/** Fills in the variables of a compose file's text, where Compose itself is not available. */

type Values = Readonly<Record<string, string | null | undefined>>;

const VARIABLE = /\$(?:\$|([A-Za-z_]\w*)|\{(\w+)(?::?([-+?])((?:\$\{[^}]*\}|[^}])*))?\})/g;

/** An empty variable counts as unset. A default may hold further variables, but theirs may not. */
export function interpolated(text: string, values: Values): string {
  return text.replace(VARIABLE, (whole, ...groups: (string | undefined)[]) => {
    const [bare, braced = "", operator, operand = ""] = groups;
    if (whole === "$$") return "$";
    const value = values[bare ?? braced] ?? "";
    const usesOperand = operator === (value === "" ? "-" : "+");
    return usesOperand ? interpolated(operand, values) : value;
  });
}
