/**
 * A program that writes into a folder vault until it is killed: `node vault-writer.ts FOLDER`. It prints each run's
 * number before writing it. A run's dump is the last digit of that number, repeated for 3 MB.
 */
import { createFolderVault } from '#local/folder/folder-vault.ts';

async function* generateBody(letter: string): AsyncGenerator<Uint8Array> {
  for (let chunk = 0; chunk < 30; chunk += 1) yield Buffer.alloc(100_000, letter);
}

const vault = createFolderVault(process.argv[2] ?? '');
for (let number = 0; ; number += 1) {
  process.stdout.write(`${number}\n`);
  await vault.writeOnce(`run/${number}/dump`, generateBody(String(number % 10)));
  await vault.putOnce(`run/${number}/receipt`, Buffer.from(String(number)));
}
