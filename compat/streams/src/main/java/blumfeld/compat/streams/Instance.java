package blumfeld.compat.streams;

import java.util.Properties;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.processor.StandbyUpdateListener;
import org.apache.kafka.streams.processor.StateRestoreListener;
import org.apache.kafka.streams.processor.TaskId;

/**
 * An instance of KafkaStreams that prints its events:
 *
 * <pre>
 * NAME state RUNNING              the new state, one of KafkaStreams.State
 * NAME threw EXCEPTION            an exception has ended a thread, and a new thread replaces it
 * NAME restored PARTITION N       a task has restored N records from this partition of a changelog
 * NAME standby PARTITION OFFSET   a standby task has read this partition of a changelog up to this offset
 * NAME stopped                    the instance has closed
 * </pre>
 */
final class Instance {
    private final String name;
    private final KafkaStreams streams;

    Instance(String name, Topology topology, Properties config) {
        this.name = name;
        streams = new KafkaStreams(topology, config);
        streams.setStateListener((state, before) -> say("state " + state));
        streams.setUncaughtExceptionHandler(exception -> {
            say("threw " + (exception + ", caused by " + exception.getCause()).replace('\n', ' '));
            return StreamThreadExceptionResponse.REPLACE_THREAD;
        });
        streams.setGlobalStateRestoreListener(new Restored());
        streams.setStandbyUpdateListener(new Standby());
    }

    void start() {
        streams.start();
    }

    void stop() {
        streams.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
        say("stopped");
    }

    private void say(String event) {
        Host.say(name + " " + event);
    }

    private final class Restored implements StateRestoreListener {
        @Override
        public void onRestoreStart(TopicPartition partition, String store, long from, long end) {}

        @Override
        public void onBatchRestored(TopicPartition partition, String store, long offset, long count) {}

        @Override
        public void onRestoreEnd(TopicPartition partition, String store, long count) {
            say("restored " + partition + " " + count);
        }
    }

    private final class Standby implements StandbyUpdateListener {
        @Override
        public void onUpdateStart(TopicPartition partition, String store, long from) {}

        @Override
        public void onBatchLoaded(
                TopicPartition partition, String store, TaskId task, long offset, long count, long end) {
            say("standby " + partition + " " + offset);
        }

        @Override
        public void onUpdateSuspended(
                TopicPartition partition, String store, long offset, long end, SuspendReason reason) {}
    }
}
