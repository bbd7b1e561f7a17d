import { testModelAgainstRecordings } from './holds-to.ts';

testModelAgainstRecordings(['a', 'b']);
