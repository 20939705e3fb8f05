# docker build -t rhea .
# docker run --rm -it -v "$PWD:/data" rhea finetune model.path=MODEL dataset.path=chats.jsonl
FROM debian:12-slim AS build
ARG PIP_EXTRA_INDEX_URL
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates git python3
COPY . /src
RUN /src/packaging/build_wheel.sh /dist

FROM debian:12-slim
# Set this build argument to PyTorch's CPU index for an image without the CUDA libraries.
ARG PIP_EXTRA_INDEX_URL
# g++ compiles copied recipes; dict-wn is the dataset of the first_run configs.
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates dict-wn g++ python3-venv \
    && rm -rf /var/lib/apt/lists/*
RUN --mount=from=build,source=/dist,target=/dist \
    python3 -m venv /opt/rhea && /opt/rhea/bin/pip install --no-cache-dir /dist/*.whl
ENV PATH=/opt/rhea/bin:$PATH
WORKDIR /data
ENTRYPOINT ["rhea"]
CMD ["--help"]
