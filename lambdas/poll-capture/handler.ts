import { Logger } from '@aws-lambda-powertools/logger';
import { createTrackingPorts } from '../capture-trackers.ts';
import { serve } from '../serve.ts';
import { pollCapture } from './contract.ts';
import { run } from './run.ts';

const logger = new Logger({ serviceName: 'poll-capture' });

export const handler = serve(pollCapture, run, (env) => ({
  ...createTrackingPorts(env),
  warn: (message, facts) => logger.warn(message, facts),
}));
