/** Quotes words for the sandbox's shell scripts. */

export const quote = (word: string): string => `'${word.replaceAll("'", "'\\''")}'`;

export const line = (words: readonly string[]): string => words.map(quote).join(" ");
