import dns from 'node:dns';
import type { LookupFunction } from 'node:net';

type Callback = Parameters<LookupFunction>[2];

const waiting = new Map<string, Callback[]>();

/**
 * Like `dns.lookup`, but connections that open at the same time share one answer. Node.js runs only two look-ups at a
 * time, so behind a name server that is down, the last of 32 would wait for 80 seconds.
 */
export const lookUpShared: LookupFunction = (hostname, options, callback) => {
  const question = JSON.stringify([hostname, options]);
  const others = waiting.get(question);
  if (others !== undefined) return void others.push(callback);

  const callbacks = [callback];
  dns.lookup(hostname, options, (...answer) => {
    waiting.delete(question);
    for (const each of callbacks) each(...answer);
  });
  waiting.set(question, callbacks);
};
