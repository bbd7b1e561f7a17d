import { testModelAgainstRecordings } from './compare-recordings.ts';

testModelAgainstRecordings(['a', 'b']);
