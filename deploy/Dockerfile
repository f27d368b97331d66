# Build from the repository's root: docker build -f deploy/Dockerfile -t octopii .
# The QUIC binary needs glibc, so the image is based on Debian rather than Alpine.
FROM node:26-bookworm-slim AS build
WORKDIR /source
COPY . .
RUN npx -y pnpm@12 install --frozen-lockfile
# The build context has no .git, so "octopii --version" knows its commit only from this argument.
ARG COMMIT
RUN OCTOPII_BUILD_SOURCE="#$COMMIT" npx -y pnpm@12 build --js
# The CLI does not install what a backup in S3 and the restore of a large store need.
RUN npx -y pnpm@12 --filter @octopii/cli add --save-prod @aws-sdk/client-s3@catalog: \
  "@octopii/store-lmdb@workspace:*"
RUN npx -y pnpm@12 --filter @octopii/cli deploy --prod /opt/octopii

FROM node:26-bookworm-slim
COPY --from=build /opt/octopii /opt/octopii
RUN ln -s /opt/octopii/dist/main.js /usr/local/bin/octopii \
  && install -d -o 1000 -g 1000 /var/lib/octopii /mnt/backups
# The root is read-only, so relative paths such as today.backup must lead to the volume.
WORKDIR /var/lib/octopii
# A numeric user lets Kubernetes verify runAsNonRoot.
USER 1000:1000
EXPOSE 7001/tcp 7001/udp 7700/tcp
ENTRYPOINT ["octopii"]
CMD ["node"]
