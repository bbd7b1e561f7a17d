import { readOrElse } from '#core/errors.ts';
import type { KnownReading } from '#core/sets/positions.ts';
import type { ParticipantContents } from '#protocols/canton/export/contents.ts';
import { isAppRole } from '#protocols/canton/ingestion.ts';

/** Collects the evidence on whether a participant has run after the exported state. */
export class Inquiry {
  readonly contents: ParticipantContents;
  /** The state is complete up to this time on every synchronizer with contracts, in milliseconds since 1970. */
  readonly stateTime: number;
  readonly writers: string[] = [];
  readonly refusedBy: string[] = [];
  readonly later: string[] = [];
  readonly doubts: string[] = [];

  constructor(contents: ParticipantContents) {
    this.contents = contents;
    const used = contents.synchronizers.filter(({ active }) => active > 0);
    const times = (used.length > 0 ? used : contents.synchronizers).map(({ recordTime }) => Date.parse(recordTime));
    this.stateTime = Math.min(...times);
  }

  /** A record that cannot be read may be the one that shows a later state. */
  async check(subject: string, read: () => Promise<void>): Promise<void> {
    await readOrElse(read, ({ message }) => this.doubts.push(`${subject} could not be checked: ${message}`));
  }

  /** Whether this is the participant's database, or that of an app that names the participant as its source. */
  concerns({ role, identity, readsFrom = [] }: KnownReading): boolean {
    const { participant } = this.contents;
    return isAppRole(role) ? readsFrom.includes(participant) : identity === participant;
  }

  /** Notes a later position in a database of the participant or of its app. Returns whether it has one. */
  compare(subject: string, { counters }: KnownReading): boolean {
    const { offset } = this.contents;
    const ahead = counters.find(({ unit, value }) => unit === 'offset' && Number(value) > offset);
    if (ahead !== undefined)
      this.later.push(`${subject} has the offset ${ahead.value}, and this state ends at ${offset}`);
    return ahead !== undefined;
  }

  /** A restored database has lost nothing once it has caught up past its restore. */
  noteRestore(at: string): void {
    const doubt = 'the participant’s database was restored, and this state is older than that restore';
    if (Date.parse(at) > this.stateTime && !this.doubts.includes(doubt)) this.doubts.push(doubt);
  }
}
