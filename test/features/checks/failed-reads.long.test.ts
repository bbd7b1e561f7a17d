import { ALARMING_CHECKS, type ChooseFailures, describeStatusSweep } from '../../support/checks/status-sweep.ts';

/** A node with databases has hundreds of calls, which a busy machine stretches beyond the time limit of one test. */
const PARTS = 8;

const choosePart =
  (part: number): ChooseFailures =>
  (all) =>
    all.filter((_, at) => at % PARTS === part);

describeStatusSweep(
  ALARMING_CHECKS,
  Array.from({ length: PARTS }, (_, part) => choosePart(part)),
);
