import { jest } from '@jest/globals';
import type { Http } from '#io/http/http.ts';
import { HostUnreachable } from '#io/http/http-errors.ts';
import { readAppStatus } from '#protocols/canton/splice/app-status.ts';
import { replaceExports } from '../replace-exports.ts';
import type { SpliceWorld } from '../splice-world.ts';
import type { SweptRecovery } from './sweep.ts';

/** The run asks an app that does not answer for some seconds. Each request lets them pass at once. */
const REQUEST_MS = 5000;
const readRealTime = performance.now.bind(performance);
let skippedMs = 0;
jest.spyOn(performance, 'now').mockImplementation(() => readRealTime() + skippedMs);

const http: Http = async () => {
  skippedMs += REQUEST_MS;
  return { status: (CantonWorld.current as SpliceWorld).askApp(), headers: new Map(), body: Buffer.alloc(0) };
};
const readFakeApp: typeof readAppStatus = (url, calls) => readAppStatus(url, { ...calls, http: () => http });
await replaceExports('protocols/canton/splice/app-status', { readAppStatus: readFakeApp });

const { interceptCanton } = await import('./canton.ts');
const { CantonWorld } = await import('../canton-world.ts');
const worlds = await import('../splice-world.ts');
const { interceptMethod } = await import('./sweep.ts');

const RESET = new HostUnreachable('the app', 'ECONNRESET');
const RESTORED = /^restore-bank/;

export const SPLICE_RECOVERIES: SweptRecovery<SpliceWorld>[] = [
  {
    name: 'a Splice validator',
    create: () => worlds.SpliceWorld.create(),
    intercept: (world, failIfDue) => {
      interceptCanton(world, failIfDue);
      interceptMethod(world, 'askApp', () => failIfDue('app', RESET));
    },
    hasStarted: ({ starts }) => starts.length > 0,
    dangers: {
      'its app is ahead of its participant': {
        after: RESTORED,
        happen: ({ data }) => Object.assign(data, { appOffset: data.ledgerEnd + 1 }),
      },
      'it has another identity': { after: RESTORED, happen: ({ data }) => Object.assign(data, { identity: 'fresh' }) },
      'the old copy runs': { happen: ({ oldCopies }) => oldCopies.add('bank') },
    },
  },
];
