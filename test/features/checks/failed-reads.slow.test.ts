import { ALARMING_CHECKS, describeStatusSweep } from '../../support/checks/status-sweep.ts';
import { drawSample } from '../../support/seeded-sample.ts';

/** Only the running database shows these faults. */
const LIVE_CHECKS = ['changes', 'replication'];

const checks = new Set([...LIVE_CHECKS, ...(await drawSample(ALARMING_CHECKS, 3))]);
describeStatusSweep([...checks], [(all) => drawSample(all, 25)]);
