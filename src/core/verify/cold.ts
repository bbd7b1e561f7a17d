import { createUnknownFinding, type Finding } from './proof.ts';

/** The code of a finding about an object that was not checked because it is cold. */
export const COLD = 'COLD';

export const createColdFinding = (key: string): Finding =>
  createUnknownFinding(COLD, key, `${key} is in cold storage, and was not checked`);

export const isColdFinding = ({ code }: Pick<Finding, 'code'>): boolean => code === COLD;
