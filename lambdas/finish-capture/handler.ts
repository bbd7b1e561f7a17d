import { createTrackingPorts } from '../capture-trackers.ts';
import { serve } from '../serve.ts';
import { finishCapture } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(finishCapture, run, createTrackingPorts);
