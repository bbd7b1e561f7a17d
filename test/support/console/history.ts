import { type Consortium, startConsortium } from './consortium.ts';

const BLOCKS_PER_DAY = 40;
const MEMBERS = ['alpine-bank', 'harbour-trust', 'meridian', 'northgate'];

/** A consortium with `days` of real backups, a restore test each week, and members that have every file. */
export async function startConsortiumWithHistory(days: number): Promise<Consortium> {
  const consortium = await startConsortium({ blocks: (days + 2) * BLOCKS_PER_DAY, blocksPerFile: 1000 });
  const { run, setHead } = consortium;
  try {
    await run(['nodes', 'set', 'settlement', '--enable', '--times-a-day', '1'], days * 24);
    for (const member of MEMBERS) await consortium.addMember(member, days * 24);
    for (let day = 1; day <= days; day += 1) {
      const hoursAgo = (days - day) * 24;
      setHead(day * BLOCKS_PER_DAY);
      await run(['backup', '--node', 'validator-1'], hoursAgo + 3.2);
      await run(['backup', '--node', 'settlement'], hoursAgo + 1.6);
      await run(['deliver'], hoursAgo + 1.5);
      if ((days - day) % 7 === 1)
        await run(['drill', '--node', 'validator-1', '--identity', 'identity.txt'], hoursAgo + 1);
    }
    return consortium;
  } catch (error) {
    await consortium[Symbol.asyncDispose]();
    throw error;
  }
}
