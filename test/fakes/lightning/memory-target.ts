import { TargetAway, WriteRefused } from '#ledgers/lightning/replication/errors.ts';
import { classifyWrite, type LogHead } from '#ledgers/lightning/replication/log/decide.ts';
import type { AnyWrite, NodeReport, Write, WriteTarget } from '#ledgers/lightning/replication/ports.ts';
import { packWrite, unpackStatements } from '#ledgers/lightning/replication/statements.ts';

/** Keeps writes in memory, by the rules of a replica. */
export class MemoryTarget implements WriteTarget {
  /** The stored writes, in replay order. */
  writes: Write[] = [];
  readonly reports: NodeReport[] = [];
  /** While true, the target is unavailable and rejects writes. */
  isAway = false;
  readonly ended: Promise<void> = new Promise(() => {});

  async newest(): Promise<number | undefined> {
    if (this.isAway) throw new TargetAway('the replica does not answer', 'Start it.');
    return this.writes.at(-1)?.version;
  }

  async append(sent: AnyWrite): Promise<void> {
    const write = { version: sent.version, statements: [...unpackStatements(packWrite(sent))] };
    const newest = await this.newest();
    const decision = classifyWrite(this.#state(), {
      version: write.version,
      digest: computeWriteDigest(write),
      isPragmaOnly: isPragma(write),
    });
    if (decision === 'older' || decision === 'gap') {
      throw new WriteRefused(`${write.version} does not follow ${newest}: ${decision}`, 'Stop the node.');
    }
    if (decision === 'repeat') return;
    this.writes.push(write);
  }

  async report(report: NodeReport): Promise<void> {
    this.reports.push(report);
  }

  async close(): Promise<void> {}

  #newestWrite = (): Write | undefined => this.writes.findLast((write) => !isPragma(write));

  #state(): LogHead | undefined {
    const write = this.#newestWrite();
    const record = this.writes.at(-1);
    if (write === undefined || record === undefined) return undefined;
    return { version: write.version, write: computeWriteDigest(write), record: computeWriteDigest(record) };
  }
}

const isPragma = ({ statements }: Write): boolean => statements.every((each) => each.startsWith('PRAGMA'));
const computeWriteDigest = (write: Write): string => JSON.stringify(write);
