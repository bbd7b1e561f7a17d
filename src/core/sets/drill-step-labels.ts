import { omitSubject } from '../text/subject.ts';

const LABELS: ReadonlyMap<string, string> = new Map([
  ['prove the set', 'verify the backup'],
  ['prove the history', 'verify the chain files'],
  ['start a server of its own', 'start a temporary server'],
  ['check positions and identity', 'check the node’s id and recorded state'],
  ['check the head', 'compare the last block with the backup'],
  ['see it stay healthy', 'watch the node’s health'],
]);

/** What people read for a step of a restore test. Records and JSON have its name, which programs rely on. */
export const getStepLabel = (name: string): string => LABELS.get(name) ?? name;

/** Its text says how long a restored synchronizer would be silent, so a report always shows it. */
export const ORDERING_STEP = 'wait for a new block';

/** A step's text for people. The stored one begins with the name of its error, which earlier releases read there. */
export const getStepText = ({ text, error }: { readonly text: string; readonly error?: string | undefined }): string =>
  error === undefined ? text : omitSubject(text, error);
