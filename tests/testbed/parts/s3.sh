# An S3 server, only as a program: SeaweedFS from conda-forge. Each test starts one.

seaweedfs_version=4.18

up_s3() {
  conda_install "$bed/seaweedfs/$seaweedfs_version" "seaweedfs=$seaweedfs_version" bin/weed
}
