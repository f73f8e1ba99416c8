/** The name of a guest that is a compose service: `./compose.yml#db`. */

const NAME = /^(.*\.ya?ml)(?:#([^#/]*))?$/is;

export function isService(guest: string): boolean {
  return NAME.test(guest);
}

/** The service's name is empty if the user left it out. */
export function splitService(guest: string): { readonly file: string; readonly name: string } {
  const [, file = "", name = ""] = NAME.exec(guest) ?? [];
  return { file, name };
}
