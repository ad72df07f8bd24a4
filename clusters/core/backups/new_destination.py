"""The live read that tests a destination before it is added."""

TEST_DESTINATION = "test_destination"
# Unlocking a key file may take 16 s. A reader waits 45 s for the result.
TEST_SECONDS = 35
