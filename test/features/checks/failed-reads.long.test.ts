import { ALARMING_CHECKS, describeStatusSweep } from '../../support/checks/status-sweep.ts';

describeStatusSweep(ALARMING_CHECKS, (all) => all);
