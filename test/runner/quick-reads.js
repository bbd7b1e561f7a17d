// Handing a small read to Node's thread pool costs three to ten times as much as the read, and the tests of folder
// vaults make millions. With this module switched on, the main thread makes them, in the next turn of the event loop.
import fs from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';

const { lstatSync, statSync, readdirSync, readFileSync, realpathSync } = fs;
const BLOCKING_READS = {
  lstat: lstatSync,
  stat: statSync,
  readdir: readdirSync,
  realpath: realpathSync.native,
  readFile: readFileSync,
};

let isOn = false;
let isInstalled = false;

/** A worker that never switches them on keeps Node's own functions. */
export function switchQuickReads(on) {
  isOn = on;
  if (!on || isInstalled) return;

  for (const [name, readBlocking] of Object.entries(BLOCKING_READS)) replaceRead(name, readBlocking);
  fs.promises.open = open;
  isInstalled = true;
}

/** Reading a pipe would wait for its writer. */
function isRegularFile(path) {
  try {
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

function replaceRead(name, readBlocking) {
  const readInPool = fs.promises[name];
  fs.promises[name] = async (path, options) => {
    const isQuick = isOn && options?.signal === undefined && (name !== 'readFile' || isRegularFile(path));
    if (!isQuick) return readInPool(path, options);
    await nextTurn();
    return readBlocking(path, options);
  };
}

/** How a folder vault opens an object, which never waits for a pipe. It uses only the methods below. */
const VAULT_READ = fs.constants.O_RDONLY | fs.constants.O_NOFOLLOW | fs.constants.O_NONBLOCK;

const { open: openInPool } = fs.promises;

async function open(path, flags, mode) {
  if (!isOn || flags !== VAULT_READ) return openInPool(path, flags, mode);
  await nextTurn();
  const descriptor = fs.openSync(path, flags);
  const close = async () => fs.closeSync(descriptor);
  return {
    stat: async () => fs.fstatSync(descriptor),
    async read(buffer, offset, length, position = null) {
      await nextTurn();
      return { buffer, bytesRead: fs.readSync(descriptor, buffer, offset, length, position) };
    },
    close,
    [Symbol.asyncDispose]: close,
  };
}
