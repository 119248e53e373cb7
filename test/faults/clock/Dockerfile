# The image under test with a clock that is ahead by AHEAD: libfaketime shifts what the program is told of the time of day, and
# leaves the monotonic clock alone, as a wrongly set clock does. For tests only.
ARG IMAGE
FROM node:26-slim AS faketime
RUN apt-get update && apt-get install --yes --no-install-recommends libfaketime && \
    cp /usr/lib/*/faketime/libfaketime.so.1 /libfaketime.so.1
# A file, because Buildah reuses a cached ENV step although an argument in it has changed.
ARG AHEAD
RUN echo "+${AHEAD}" >/faketimerc

FROM ${IMAGE}
COPY --from=faketime /faketimerc /etc/faketimerc
COPY --from=faketime /libfaketime.so.1 /faketime/libfaketime.so.1
ENV LD_PRELOAD=/faketime/libfaketime.so.1 FAKETIME_DONT_FAKE_MONOTONIC=1 DONT_FAKE_MONOTONIC=1
