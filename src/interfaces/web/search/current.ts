// The search on the screen, and what follows from it and the topics.
import { computed, signal } from '@preact/signals';
import { view } from '../address.ts';
import { cluster } from '../cluster/state.ts';
import { areOfSeveralClusters, chosenAmong } from '../topics.ts';
import { SearchState } from './state.ts';

/** Only session.ts replaces it. */
export const search = signal(new SearchState(view.peek()));
export const summaries = computed(() => search.value.summaries.value);

/** As in the address, or else the name of the default topic. */
export const topicChoice = computed(() => view.value.topic || (cluster.readable.value?.[0]?.name ?? ''));
export const chosenTopics = computed(() => chosenAmong(cluster.readable.value ?? [], topicChoice.value));
/** Only then does the web UI offer and show the cluster of a line. */
export const hasSeveralClusters = computed(() => areOfSeveralClusters(chosenTopics.value));
