import { testModelAgainstRecordings } from './compare-recordings.ts';

testModelAgainstRecordings(['c-A', 'd-B']);
