import { serve } from '../serve.ts';
import { createTrackingPorts } from '../shared/capture-trackers.ts';
import { finishCapture } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(finishCapture, run, createTrackingPorts);
