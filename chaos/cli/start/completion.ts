/** Generates the script of `faultline completion` from the program's commands and options. */
import type { CommandUnknownOpts } from "@commander-js/extra-typings";

const IS_NPX_TAKEN = {
  bash: "complete -p npx >/dev/null 2>&1",
  zsh: "[[ -n $" + "{_comps[npx]} ]]",
} as const;

/** @param words what may follow a command, beside its options */
export function completionFor(
  shell: keyof typeof IS_NPX_TAKEN,
  program: CommandUnknownOpts,
  words: Readonly<Record<string, readonly string[]>>,
): string {
  const cases = program.commands.map((command) => {
    const options = command.options.flatMap(({ long, short, hidden }) =>
      hidden ? [] : [long, short].filter((word) => word !== undefined),
    );
    const all = [...options.sort(), "--help", ...(words[command.name()] ?? [])];
    return `    ${command.name()}) words="${all.join(" ")}" ;;`;
  });
  const commands = program.commands.map((command) => command.name()).join(" ");
  const script = `_faultline() {
  local words current="\${COMP_WORDS[COMP_CWORD]}"
  case "\${COMP_WORDS[1]}" in
${cases.join("\n")}
    *) words="${commands} --help --version" ;;
  esac
  [ "$COMP_CWORD" -eq 1 ] && words="${commands} --help --version"
  COMPREPLY=($(compgen -W "$words" -- "$current"))
  [ \${#COMPREPLY[@]} -gt 0 ] || COMPREPLY=($(compgen -f -- "$current"))
}
complete -F _faultline faultline
_faultline_npx() {
  if [ "\${COMP_WORDS[1]}" = faultline ] && [ "$COMP_CWORD" -gt 1 ]; then
    COMP_WORDS=("\${COMP_WORDS[@]:1}")
    COMP_CWORD=$((COMP_CWORD - 1))
    _faultline
  elif [ "$COMP_CWORD" -eq 1 ]; then
    COMPREPLY=($(compgen -W faultline -- "\${COMP_WORDS[1]}"))
  fi
}
# Another program's completion of npx stays.
${IS_NPX_TAKEN[shell]} || complete -o default -F _faultline_npx npx
`;
  // zsh runs bash completions through bashcompinit.
  return shell === "bash" ? script : `autoload -U +X bashcompinit && bashcompinit\n${script}`;
}
