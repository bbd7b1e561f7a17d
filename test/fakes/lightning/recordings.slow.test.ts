import { testModelAgainstRecordings } from './holds-to.ts';

testModelAgainstRecordings(['c-A', 'd-B']);
