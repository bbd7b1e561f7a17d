import { listOpenFaults } from '../evidence/open-faults.ts';

/** The test file of the first check is gone from the bucket, so other files may be gone too. */
export const EMPTIED = 'EMPTIED';

interface Fault {
  readonly name: string;
  readonly message: string;
}

interface Report<F> {
  readonly faults: readonly F[];
  /** If true, the check has looked for the name and size of every delivered file. */
  readonly reads?: boolean | undefined;
}

const isMissingFile = ({ name }: Fault): boolean => name === 'MISSING_AT_MEMBER' || name === 'WRONG_SIZE';

export const isTamperedFile = ({ name }: Fault): boolean => name === 'TAMPERED';

/** Whether a fault is about a delivered file. Its message then begins with the file's key. */
export const isFileFault = (fault: Fault): boolean => isMissingFile(fault) || isTamperedFile(fault);

// oxlint-disable-next-line ledgerhold/no-message-search -- the stored format of a fault has no field for the key
export const getFaultKey = ({ message }: Fault): string => message.split(' ', 1).join();

/** Adds faults to a report, unless it has them. */
export function addFaults<F extends Fault, R extends Report<F>>(report: R, faults: readonly F[]): R {
  const isNew = ({ name, message }: F) => !report.faults.some((each) => each.name === name && each.message === message);
  return { ...report, faults: [...report.faults, ...faults.filter(isNew)] };
}

/**
 * Adds to a new report the earlier faults that its check has not disproved. `comparedKeys` are the files that it has
 * compared with their digests, or has found removed. No check ends `EMPTIED`, because each finds its own new test file.
 */
export function keepOpenFaults<F extends Fault, R extends Report<F>>(
  earlier: readonly F[],
  report: R,
  comparedKeys: readonly string[] = [],
): R {
  const missing = listOpenFaults(earlier.filter(isMissingFile), 'missing', {
    kind: report.reads === true ? 'listed' : 'reached',
    covers: () => true,
  });
  const tampered = listOpenFaults(earlier.filter(isTamperedFile), 'damaged', {
    kind: 'read',
    covers: (fault) => comparedKeys.includes(getFaultKey(fault)),
  });

  const emptied = [...earlier, ...report.faults].filter(({ name }) => name === EMPTIED).slice(-1);
  const others = report.faults.filter(({ name }) => name !== EMPTIED);
  return addFaults({ ...report, faults: [...emptied, ...others] }, [...missing, ...tampered]);
}
