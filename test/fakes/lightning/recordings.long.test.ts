import { onlyInLongRun } from '../../support/seeds.ts';
import { testModelAgainstRecordings } from './compare-recordings.ts';

testModelAgainstRecordings([...onlyInLongRun('c-A'), 'd-B']);
