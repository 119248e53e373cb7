// The producer: a program that sends numbered messages, each number once and in order, until it is stopped.
import { runProgram } from '../common/lib/program.ts';
import { startProducer } from './start.ts';

await runProgram(startProducer);
