/**
 * A message or log line about a node starts with the node's name. This module only avoids printing that name twice,
 * and labels log lines. No state, alarm or recovery depends on it.
 */

/** `the disk is full` for `validator-1: the disk is full`. Any other sentence is returned as it is. */
export const omitSubject = (sentence: string, subject: string): string =>
  sentence.startsWith(`${subject}: `) ? sentence.slice(subject.length + 2) : sentence;

/** Whether the sentence starts with the subject, or with one of its backups or components. */
export const startsWithSubject = (sentence: string, subject: string): boolean =>
  [`${subject}: `, `${subject}/`].some((prefix) => sentence.startsWith(prefix));

/** Puts the subject before a sentence, unless that is its first word already. */
export function addSubject(sentence: string, subject: string): string {
  const hasSubject = startsWithSubject(sentence, subject) || sentence.startsWith(`${subject} `);
  return hasSubject ? sentence : `${subject}: ${sentence}`;
}
